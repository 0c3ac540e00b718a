using System;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.Hosting;

namespace Examples
{
    /// <summary>A cache in each replica's memory, which any replica can invalidate.</summary>
    internal sealed class PriceCache : IHostedService
    {
        private const string Topic = "price-changed";

        // Bounds staleness during a partition, or if a writer crashes before it sends.
        private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(5);

        private readonly object gate = new();
        private readonly IMemoryCache cache;
        private readonly IMessages messages;
        private long evictions;

        public PriceCache(IMemoryCache cache, IMessages messages)
        {
            this.cache = cache;
            this.messages = messages;
        }

        async Task IHostedService.StartAsync(CancellationToken cancellationToken)
        {
            // A gap means that invalidations were lost, so any entry may be stale.
            messages.OnMessage(
                Topic, message => Evict(message.Gap ? null : message.As<int>()), noSelf: true);
            // Serve no request until the other replicas send their invalidations here.
            await messages.WaitListeningAsync(cancellationToken: cancellationToken);
        }

        // The subscription ends with the node, after the last HTTP request.
        Task IHostedService.StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        internal async Task<long> GetAsync(int item, Func<int, Task<long>> load)
        {
            if (cache.TryGetValue($"price:{item}", out long cents))
            {
                return cents;
            }
            long before = Interlocked.Read(ref evictions);
            cents = await load(item);
            lock (gate)
            {
                // If an invalidation arrived during the load, the result may already be stale.
                return evictions == before ? cache.Set($"price:{item}", cents, Lifetime) : cents;
            }
        }

        /// <summary>Call this after the database has committed the change.</summary>
        internal void Invalidate(int item)
        {
            Evict(item);
            messages.Send(Topic, item, noSelf: true);
        }

        private void Evict(int? item)
        {
            lock (gate)
            {
                evictions++;
                if (item == null)
                {
                    ((MemoryCache)cache).Clear();
                }
                else
                {
                    cache.Remove($"price:{item}");
                }
            }
        }
    }
}
