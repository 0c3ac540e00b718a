using System.Collections.Generic;
using System.Text;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <summary>A client's view of a service. Its calls read local memory.</summary>
    public sealed class GossipService
    {
        private readonly Node node;
        private readonly string name;

        internal GossipService(Node node, string name) => (this.node, this.name) = (node, name);

        /// <summary>Returns the next of the <see cref="Endpoints"/>, in turn.</summary>
        /// <exception cref="GossipNotFoundException">The service has no endpoint.</exception>
        public string Pick() => Encoding.UTF8.GetString(Calls.gossip_service_pick(node, name));

        /// <summary>
        /// Lists the distinct healthy endpoints. If there are none, it lists the endpoints whose
        /// check fails, or else the last known endpoints.
        /// </summary>
        public IReadOnlyList<string> Endpoints() =>
            Calls.gossip_service_endpoints(node, name).ConvertAll(row => row.First);
    }
}
