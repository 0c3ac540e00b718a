using System;
using System.Globalization;
using System.Linq;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>
    /// Gives a node the weight 0 while its host stops, as long as other members can own its keys.
    /// </summary>
    internal sealed class Drainer
    {
        internal const string Weight = "weight";

        private readonly object changing = new object();
        private readonly Node node;
        private readonly NodeLog log;

        /// <summary>The weight to go back to; null unless the node drains.</summary>
        private string? former;

        internal Drainer(Node node, NodeLog log) => (this.node, this.log) = (node, log);

        /// <summary>Drains if others can own. Throws nothing, so that the stop goes on.</summary>
        internal void Begin() => Guarded(() =>
        {
            string weight = node.Setting(Weight);
            if (weight == "0" || !CanOthersOwn())
            {
                return;
            }
            // The others may stop or crash at this moment. An event alone would come too late
            // for a request under way, and would not know the tags for which the program asks.
            node.OwnersLacking += (_, tag) => Guarded(() => End(HasTag(node, tag)));
            // Members that stay ask for owners too, also if this program does not.
            node.OwnersChanged += (_, change) =>
                Guarded(() => End(former != null && !CanOthersOwn()));
            node.Reconfigure(Weight, 0);
            former = weight;
            log.Draining();
        });

        /// <summary>Takes the weight back for good, so that keys do not move to and fro.</summary>
        private void End(bool isNeeded)
        {
            if (isNeeded && former != null)
            {
                node.Reconfigure(Weight, former);
                former = null;
                log.NotDraining("too few other members can own its keys");
            }
        }

        private bool CanOthersOwn()
        {
            int least = int.Parse(node.Setting("owners_min"), CultureInfo.InvariantCulture);
            least = Math.Max(1, least);
            try
            {
                return node.Owners(string.Empty, least + 1).Count(each => !each.IsSelf) >= least;
            }
            catch (GossipException error) when (error.Status == GossipStatus.NotReady)
            {
                return false;
            }
        }

        internal static bool HasTag(Node node, string? tag) =>
            tag == null || node.Self.Tags.Any(each => each.Key + "=" + each.Value == tag);

        private void Guarded(Action step)
        {
            lock (changing)
            {
                try
                {
                    step();
                }
                catch (ObjectDisposedException)
                {
                    // A closed node owns nothing.
                }
                catch (GossipException error)
                {
                    log.NotDraining(error.Message);
                }
            }
        }
    }
}
