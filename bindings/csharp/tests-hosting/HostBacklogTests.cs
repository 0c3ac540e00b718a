using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.Hosting;

namespace ClusterGossip.Tests
{
    /// <summary>A stopping host lets its node's handlers finish, or logs what remains.</summary>
    public sealed class HostBacklogTests : HostFixture
    {
        public async Task HandlerFinishesItsBacklogAndCanUseTheNode()
        {
            using IHost host = Build("'LeaveTimeout': '10m'");
            await host.StartAsync();
            Node node = NodeOf(host);
            int handled = 0;
            node.OnMessage("jobs", job =>
            {
                Until("the node is leaving", () => node.Listeners("jobs").Count == 0);
                node.Set("last", job.As<long>());
                node.Send("done", job.Value);
                Interlocked.Increment(ref handled);
            });
            SendBacklog(node);
            await host.StopAsync();
            Check.Equal(100, handled);
        }

        public async Task UnhandledMessagesAreLogged()
        {
            using IHost host = Build("'LeaveTimeout': '100ms'");
            await host.StartAsync();
            var started = new TaskCompletionSource(
                TaskCreationOptions.RunContinuationsAsynchronously);
            NodeOf(host).OnMessage("jobs", _ =>
            {
                started.SetResult();
                return new TaskCompletionSource().Task;
            });
            SendBacklog(NodeOf(host));
            await started.Task;
            await host.StopAsync();
            Check.Equal(1, Logged.Count(line => line.Text.Contains("100 received messages")));
        }

        private static void SendBacklog(Node node)
        {
            for (int number = 0; number < 100; number++)
            {
                node.Send("jobs", number);
            }
            node.WaitSent(Patience);
        }
    }
}
