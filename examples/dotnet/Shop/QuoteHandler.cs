using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Examples
{
    /// <summary>Answers each request in its own dependency injection scope.</summary>
    internal sealed class QuoteHandler : IHostedService
    {
        private readonly IMessages messages;
        private readonly IServiceScopeFactory scopes;

        public QuoteHandler(IMessages messages, IServiceScopeFactory scopes)
        {
            this.messages = messages;
            this.scopes = scopes;
        }

        Task IHostedService.StartAsync(CancellationToken cancellationToken)
        {
            messages.OnRequest("quote", async request =>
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
