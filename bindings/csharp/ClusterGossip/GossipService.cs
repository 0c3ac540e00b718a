using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using System.Threading.Tasks;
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

        /// <summary>Returns one of the <see cref="Endpoints"/> that meet the conditions.</summary>
        /// <param name="key">
        /// All nodes pick the same endpoint for a key. If an endpoint goes away, only its own keys
        /// move. Null means round robin.
        /// </param>
        /// <param name="tags">The tags that the member must have, such as its zone.</param>
        /// <param name="exclude">The endpoints to skip, such as those that have failed.</param>
        /// <exception cref="GossipNotFoundException">No endpoint meets the conditions.</exception>
        public string Pick(string? key = null, IReadOnlyDictionary<string, string>? tags = null,
            IEnumerable<string>? exclude = null)
        {
            byte[]? keyBytes = key == null ? null : Utf8.Encode(key, "the key");
            byte[] tagList = List("a tag", tags?.Select(tag => tag.Key + "=" + tag.Value));
            byte[] urlList = List("an excluded endpoint", exclude);
            return Encoding.UTF8.GetString(
                Calls.gossip_service_pick_with(node, name, keyBytes, tagList, urlList));
        }

        /// <summary>
        /// Lists the distinct healthy endpoints. If there are none, it lists the endpoints whose
        /// check fails, or else the last known endpoints.
        /// </summary>
        public IReadOnlyList<string> Endpoints() =>
            Calls.gossip_service_endpoints(node, name).ConvertAll(row => row.First);

        /// <summary>
        /// Lists one record for each member behind the <see cref="Endpoints"/>, ordered by URL.
        /// </summary>
        public IReadOnlyList<GossipInstance> Instances() =>
            Calls.gossip_service_instances(node, name).ConvertAll(row => new GossipInstance(row));

        /// <summary>
        /// Calls a handler with the <see cref="Instances"/>: once at the start, and then after each
        /// change. A slow handler gets only the latest list.
        /// </summary>
        public Subscription OnChange(Action<IReadOnlyList<GossipInstance>> handler)
        {
            Arguments.RefuseNull(handler == null, nameof(handler));
            void Call(Change change)
            {
                if (InstancesAfter(change) is IReadOnlyList<GossipInstance> instances)
                {
                    handler!(instances);
                }
            }
            return node.Subscribe(Filter(), new Action<Change>(Call));
        }

        /// <summary>Like the other overload, and awaits each task before the next call.</summary>
        public Subscription OnChange(Func<IReadOnlyList<GossipInstance>, Task> handler)
        {
            Arguments.RefuseNull(handler == null, nameof(handler));
            Task Call(Change change) =>
                InstancesAfter(change) is IReadOnlyList<GossipInstance> instances
                    ? handler!(instances)
                    : Task.CompletedTask;
            return node.Subscribe(Filter(), new Func<Change, Task>(Call));
        }

        /// <summary>
        /// Whether a client should stop waiting for this endpoint, and ask another instance.
        /// </summary>
        internal bool IsLost(string endpoint) =>
            TryCalls.gossip_service_lost(node, name, endpoint, out int lost) == 0 && lost != 0;

        private static byte[] List(string what, IEnumerable<string>? texts) =>
            texts?.SelectMany(text => Utf8.Terminated(what, text)).ToArray() ?? Array.Empty<byte>();

        private ChangeFilter Filter() =>
            new ChangeFilter { Kinds = ChangeKind.Service, Service = name };

        private List<GossipInstance>? InstancesAfter(Change change) =>
            change.Kind == ChangeKind.Service
                && TryCalls.gossip_service_instances(node, name, out List<Row>? rows) == 0
                ? rows!.ConvertAll(row => new GossipInstance(row))
                : null;
    }
}
