using System;
using System.Linq;
using System.Net.Http;
using System.Reflection;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.Http;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Sends each request to an instance of the service that its host names.</summary>
    internal sealed class DiscoveryHandler : DelegatingHandler
    {
        /// <summary>Allows for one lost SYN packet, which is sent again after 1 s.</summary>
        private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

        private readonly Lazy<Node?> node;

        private DiscoveryHandler(NodeService service) =>
            node = new Lazy<Node?>(() => service.FindNodeFor("Service discovery"));

        /// <summary>
        /// Adds the handler after all others, so that each attempt of a retry handler picks an
        /// instance.
        /// </summary>
        internal static void AddTo(HttpMessageHandlerBuilder builder, NodeService service)
        {
            if (!builder.AdditionalHandlers.OfType<DiscoveryHandler>().Any())
            {
                builder.AdditionalHandlers.Add(new DiscoveryHandler(service));
            }
            if (SocketsHandlerOf(builder.PrimaryHandler) is SocketsHttpHandler sockets
                && sockets.ConnectTimeout == Timeout.InfiniteTimeSpan)
            {
                try
                {
                    sockets.ConnectTimeout = ConnectTimeout;
                }
                catch (InvalidOperationException)
                {
                    // The application shares a handler that is already in use.
                }
            }
        }

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            using DiscoveryCall? call = CallOf(request, cancellationToken);
            while (true)
            {
                CancellationToken token = call?.BeginAttempt() ?? cancellationToken;
                try
                {
                    return await base.SendAsync(request, token).ConfigureAwait(false);
                }
                catch (Exception error) when (call != null && call.Handles(error))
                {
                    // The next attempt throws if no instance is left.
                }
            }
        }

        protected override HttpResponseMessage Send(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            using DiscoveryCall? call = CallOf(request, cancellationToken);
            while (true)
            {
                CancellationToken token = call?.BeginAttempt() ?? cancellationToken;
                try
                {
                    return base.Send(request, token);
                }
                catch (Exception error) when (call != null && call.Handles(error))
                {
                    // As in SendAsync.
                }
            }
        }

        /// <summary>HttpClientHandler, the default of .NET 8, hides its connect timeout.</summary>
        private static SocketsHttpHandler? SocketsHandlerOf(HttpMessageHandler handler) =>
            handler is HttpClientHandler
                ? typeof(HttpClientHandler)
                    .GetField("_underlyingHandler", BindingFlags.Instance | BindingFlags.NonPublic)
                    ?.GetValue(handler) as SocketsHttpHandler
                : handler as SocketsHttpHandler;

        /// <summary>Without a node, a test's stub handler gets the application's URL.</summary>
        private DiscoveryCall? CallOf(HttpRequestMessage request, CancellationToken token) =>
            request.RequestUri != null && !DiscoveryCall.FollowsRedirect(request)
                && node.Value is Node opened
                ? new DiscoveryCall(opened, request, token)
                : null;
    }
}
