// A test double of the part of Proto.Cluster 1.6 that the provider uses, because the tests run
// without NuGet. `make test-dotnet` runs an example with the real package.

using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Proto
{
    public static class Log
    {
        public static ILogger CreateLogger(string categoryName) => NullLogger.Instance;
    }

    public sealed class ActorSystem
    {
        internal readonly CancellationTokenSource Stopper = new CancellationTokenSource();

        public string Id { get; } = System.Guid.NewGuid().ToString("N");

        public CancellationToken Shutdown => Stopper.Token;

        internal string StoppedReason { get; private set; }

        public Task ShutdownAsync(string reason = "")
        {
            StoppedReason = reason;
            return Stopper.CancelAsync();
        }
    }
}

namespace Proto.Diagnostics
{
    public sealed record DiagnosticsEntry(string Module, string Message, object Data);

    public interface IDiagnosticsProvider
    {
        Task<DiagnosticsEntry[]> GetDiagnostics() => Task.FromResult(new DiagnosticsEntry[0]);
    }
}

namespace Proto.Cluster
{
    public interface IClusterProvider : Diagnostics.IDiagnosticsProvider
    {
        Task StartMemberAsync(Cluster cluster);

        Task StartClientAsync(Cluster cluster);

        Task ShutdownAsync(bool graceful);
    }

    public sealed class Cluster
    {
        public ActorSystem System { get; } = new ActorSystem();

        public ClusterConfig Config { get; } = new ClusterConfig();

        public MemberList MemberList { get; } = new MemberList();

        internal IClusterProvider Provider { get; set; }

        public async Task ShutdownAsync(bool graceful = true, string reason = "")
        {
            MemberList.Stopping = true;
            await Provider.ShutdownAsync(graceful);
            await System.ShutdownAsync(reason);
        }
    }

    public sealed class ClusterConfig
    {
        public string ClusterName { get; internal set; } = "";
    }

    public sealed class RepeatedField : List<string>
    {
        public void Add(IEnumerable<string> values) => AddRange(values);
    }

    public sealed class Member
    {
        public string Id { get; set; } = "";

        public string Host { get; set; } = "";

        public int Port { get; set; }

        public string Address => Host + ":" + Port;

        public RepeatedField Kinds { get; } = new RepeatedField();
    }

    public sealed class MemberList
    {
        private readonly HashSet<string> blocked = new HashSet<string>();
        private volatile Member[] active = { };

        public Member Self { get; } = new Member { Host = "actors.example", Port = 8090 };

        public bool Stopping { get; internal set; }

        /// <summary>True after one update has both removed and added a member.</summary>
        internal bool HasRaced { get; private set; }

        public Member[] GetAllMembers() => active;

        /// <summary>As in Proto.Actor, a member that was missing once is blocked.</summary>
        public void UpdateClusterTopology(IReadOnlyCollection<Member> members)
        {
            var before = active.Select(old => old.Id).ToHashSet();
            var after = members.Select(now => now.Id).ToHashSet();
            HasRaced |= before.Except(after).Any() && after.Except(before).Any();
            blocked.UnionWith(before.Except(after));
            active = members.Where(member => !blocked.Contains(member.Id)).ToArray();
        }
    }
}
