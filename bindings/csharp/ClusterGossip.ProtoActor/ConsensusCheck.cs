using System;
using System.Collections.Generic;
using System.Collections.Immutable;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;

namespace Proto.Cluster.Gossip
{
    /// <summary>Decides whether members agree.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="state">The entries of all members.</param>
    /// <param name="memberIds">The members that count.</param>
    /// <returns>Whether they agree, and on what.</returns>
    public delegate (bool, T) ConsensusCheck<T>(GossipState state, IImmutableSet<string> memberIds);

    /// <summary>A rule for consensus.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    public interface IConsensusCheckDefinition<T>
    {
        /// <summary>Decides whether members agree.</summary>
        ConsensusCheck<T> Check { get; }

        /// <summary>The keys that the check reads.</summary>
        IImmutableSet<string> AffectedKeys { get; }
    }

    /// <summary>Runs a program's own check after each change, while a caller waits.</summary>
    internal sealed class CheckHandle<T> : IConsensusHandle<T>
    {
        private readonly Node node;
        private readonly IConsensusCheckDefinition<T> definition;
        private readonly CancellationTokenSource disposed = new();

        internal CheckHandle(Node node, IConsensusCheckDefinition<T> definition)
        {
            this.node = node;
            this.definition = definition;
        }

        public Task<(bool consensus, T value)> TryGetConsensus(CancellationToken ct) =>
            TryGetConsensus(Timeout.InfiniteTimeSpan, ct);

        public async Task<(bool consensus, T value)> TryGetConsensus(
            TimeSpan maxWait, CancellationToken cancellationToken)
        {
            using CancellationTokenSource end =
                CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, disposed.Token);
            end.CancelAfter(maxWait);
            List<Changes> sources = new();
            try
            {
                sources.Add(node.Changes(
                    new ChangeFilter { Kinds = ChangeKind.Members | ChangeKind.Node }, end.Token));
                foreach (string key in definition.AffectedKeys)
                {
                    sources.Add(node.Changes(new ChangeFilter { Key = key }, end.Token));
                }
                return await WaitAsync(sources).ConfigureAwait(false);
            }
            catch (Exception error)
                when (error is OperationCanceledException || Values.HasLeft(error))
            {
                return (false, default!);
            }
            finally
            {
                sources.ForEach(source => source.Dispose());
            }
        }

        public void Dispose() => disposed.Cancel();

        private async Task<(bool consensus, T value)> WaitAsync(List<Changes> sources)
        {
            List<Task> takes = sources.Select(source => (Task)source.TakeAsync()).ToList();
            while (!sources.Exists(source => source.Ended))
            {
                // A node that has just started would agree with itself.
                if (node.IsSynced && definition.Check(Values.State(node),
                    new MemberList(node).GetMembers()) is (true, var value))
                {
                    return (true, value);
                }
                int index = takes.IndexOf(await Task.WhenAny(takes).ConfigureAwait(false));
                await takes[index].ConfigureAwait(false);
                takes[index] = sources[index].TakeAsync();
            }
            return (false, default!);
        }
    }
}
