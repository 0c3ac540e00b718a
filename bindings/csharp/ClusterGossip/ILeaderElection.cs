using System;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip
{
    /// <summary>Leader election by a <see cref="Node"/>, for code whose tests use a fake.</summary>
    public interface ILeaderElection
    {
        /// <inheritdoc cref="Node.RunAsLeaderAsync"/>
        Task RunAsLeaderAsync(string name, Func<ILeadership, CancellationToken, Task> work,
            LeaderJobOptions? options = null, CancellationToken cancellationToken = default);

        /// <inheritdoc cref="Node.RunIfElectedAsync"/>
        Task<bool> RunIfElectedAsync(string name, Func<ILeadership, CancellationToken, Task> work,
            LeaderJobOptions? options = null, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default);

        /// <inheritdoc cref="Node.Leader"/>
        GossipMember? Leader(string name);
    }
}
