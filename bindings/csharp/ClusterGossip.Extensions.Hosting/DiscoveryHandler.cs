using System;
using System.Net.Http;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Sends each request to an endpoint of the service that its host names.</summary>
    internal sealed class DiscoveryHandler : DelegatingHandler
    {
        private readonly Lazy<Node?> node;

        internal DiscoveryHandler(NodeService service) =>
            node = new Lazy<Node?>(() => service.FindNodeFor("Service discovery"));

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Uri? original = request.RequestUri;
            request.RequestUri = Resolve(original);
            try
            {
                return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            }
            finally
            {
                // An outer handler that retries the request then gets another endpoint.
                request.RequestUri = original;
            }
        }

        protected override HttpResponseMessage Send(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Uri? original = request.RequestUri;
            request.RequestUri = Resolve(original);
            try
            {
                return base.Send(request, cancellationToken);
            }
            finally
            {
                request.RequestUri = original;
            }
        }

        private static string Pick(Node node, string service)
        {
            try
            {
                return node.Service(service).Pick();
            }
            catch (GossipException error)
            {
                // Callers and retry policies handle this like a host name that does not resolve.
                throw new HttpRequestException(
                    HttpRequestError.NameResolutionError, error.Message, error);
            }
        }

        private Uri? Resolve(Uri? url)
        {
            // Without a node, a test's stub handler gets the URL that the application wrote.
            if (url == null || !(node.Value is Node opened))
            {
                return url;
            }
            string endpoint = Pick(opened, url.Host);
            string root = endpoint.Contains("://", StringComparison.Ordinal)
                ? endpoint
                : url.Scheme + "://" + endpoint;
            string target = root.TrimEnd('/') + url.PathAndQuery;
            // A request for HTTPS must never travel in plaintext.
            return Uri.TryCreate(target, UriKind.Absolute, out Uri? to)
                && (to.Scheme == Uri.UriSchemeHttps || to.Scheme == url.Scheme)
                ? to
                : throw new HttpRequestException(HttpRequestError.NameResolutionError,
                    $"The endpoint '{endpoint}' of the service '{url.Host}' cannot serve an"
                    + $" {url.Scheme} request. Register it with an {url.Scheme}:// URL.");
        }
    }
}
