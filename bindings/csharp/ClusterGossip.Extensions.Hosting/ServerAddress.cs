using System;
using System.Collections.Generic;
using System.Linq;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Finds the URL at which the host's web server listens.</summary>
    internal static class ServerAddress
    {
        // By name, so that a worker service needs no ASP.NET Core runtime. The trimmer follows
        // these names only while they are constants at each call.
        private const string Abstractions = ", Microsoft.AspNetCore.Hosting.Server.Abstractions";
        private const string Server = "Microsoft.AspNetCore.Hosting.Server.IServer" + Abstractions;
        private const string Feature =
            "Microsoft.AspNetCore.Hosting.Server.Features.IServerAddressesFeature" + Abstractions;

        /// <summary>Null if there is no server, or if it has no TCP port.</summary>
        /// <remarks>Prefers HTTP, because a certificate rarely covers an IP address.</remarks>
        internal static string? Find(IServiceProvider services) => Addresses(services)
            .Select(Parse)
            .OfType<Uri>()
            .OrderBy(url => url.IsLoopback)
            .ThenBy(url => url.Scheme != Uri.UriSchemeHttp)
            .FirstOrDefault()?.AbsoluteUri.TrimEnd('/');

        private static IEnumerable<string> Addresses(IServiceProvider services)
        {
            object? server = Type.GetType(Server) is Type type ? services.GetService(type) : null;
            var features = server == null
                ? null
                : Type.GetType(Server)?.GetProperty("Features")?.GetValue(server)
                    as IEnumerable<KeyValuePair<Type, object>>;
            object? feature =
                features?.FirstOrDefault(each => each.Key == Type.GetType(Feature)).Value;
            object? addresses = feature == null
                ? null
                : Type.GetType(Feature)?.GetProperty("Addresses")?.GetValue(feature);
            return addresses as IEnumerable<string> ?? Array.Empty<string>();
        }

        private static Uri? Parse(string address)
        {
            // HTTP.sys and IIS report these wildcards. The node replaces 0.0.0.0 with its address.
            string text = address.Replace("://+", "://0.0.0.0", StringComparison.Ordinal)
                .Replace("://*", "://0.0.0.0", StringComparison.Ordinal);
            // Kestrel writes a Unix socket as http://unix:/path, and a named pipe likewise.
            bool isTcp = !text.Contains("://unix:/", StringComparison.Ordinal)
                && !text.Contains("://pipe:/", StringComparison.Ordinal);
            return isTcp && Uri.TryCreate(text, UriKind.Absolute, out Uri? url) ? url : null;
        }
    }
}
