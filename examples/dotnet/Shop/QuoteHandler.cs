using System;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Examples
{
    /// <summary>Answers requests concurrently, each in its own scope.</summary>
    internal sealed class QuoteHandler : IHostedService
    {
        private const int Concurrency = 100;

        private readonly Node node;
        private readonly IServiceScopeFactory scopes;

        public QuoteHandler(Node node, IServiceScopeFactory scopes)
        {
            this.node = node;
            this.scopes = scopes;
        }

        /// <summary>Like OnRequest, but serves many requests at once. Ends with the node.</summary>
        internal static Task ServeAsync<T>(Node node, string topic, Func<Change, Task<T>> handler)
        {
            ParallelOptions limit = new() { MaxDegreeOfParallelism = Concurrency };
            Changes requests = node.Listen(topic, replies: true);
            return Parallel.ForEachAsync(requests, limit, async (request, _) =>
            {
                // Plain messages and gaps have no sequence number, and take no reply.
                if (request.Seq == 0)
                {
                    return;
                }
                try
                {
                    node.Reply(request, await handler(request));
                }
                catch (Exception error)
                {
                    node.ReplyError(request, error.Message);
                }
            });
        }

        Task IHostedService.StartAsync(CancellationToken cancellationToken)
        {
            _ = ServeAsync(node, "quote", async request =>
            {
                await using AsyncServiceScope scope = scopes.CreateAsyncScope();
                var store = scope.ServiceProvider.GetRequiredService<PriceStore>();
                return await store.ReadAsync(request.As<int>());
            });
            return Task.CompletedTask;
        }

        // The node answers its waiting requests as it leaves, before the services are disposed of.
        Task IHostedService.StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
