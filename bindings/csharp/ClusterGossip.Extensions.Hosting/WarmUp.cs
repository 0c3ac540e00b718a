using System;
using Microsoft.Extensions.Hosting;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Gives a node that opened with weight 0 its weight once the host is ready.</summary>
    internal sealed class WarmUp
    {
        private readonly object changing = new object();
        private readonly Node node;

        /// <summary>The configured weight; null once the node has it.</summary>
        private string? pending;

        internal WarmUp(Node node, string weight, IHostApplicationLifetime lifetime)
        {
            (this.node, pending) = (node, weight);
            // On a cluster's first member, a lookup during startup would otherwise throw.
            node.OwnersLacking += (_, tag) =>
                FinishIf(() => node.IsSynced && Drainer.HasTag(node, tag));
            lifetime.ApplicationStarted.Register(
                () => FinishIf(() => !lifetime.ApplicationStopping.IsCancellationRequested));
        }

        /// <summary>Keeps a reloaded weight for later. False if the warm-up is over.</summary>
        /// <exception cref="GossipException">The weight is invalid.</exception>
        internal bool TryDefer(string weight)
        {
            lock (changing)
            {
                if (pending == null)
                {
                    return false;
                }
                pending = new NodeSettings { [Drainer.Weight] = weight }.Resolve(Drainer.Weight);
                return true;
            }
        }

        private void FinishIf(Func<bool> isDue)
        {
            lock (changing)
            {
                try
                {
                    if (pending != null && isDue())
                    {
                        node.Reconfigure(Drainer.Weight, pending);
                        pending = null;
                    }
                }
                catch (ObjectDisposedException)
                {
                    // A closed node owns nothing.
                }
            }
        }
    }
}
