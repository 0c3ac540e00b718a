using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>Merged values.</content>
    public sealed partial class Node
    {
        /// <summary>
        /// Merges the values that all present members have under a key into one. There is no result
        /// while the node is not synced.
        /// </summary>
        /// <param name="key">The key.</param>
        /// <param name="merge">How to merge them.</param>
        /// <returns>The result, as <see cref="Entry.Value"/>; null if there is none.</returns>
        public object? Merged(string key, Merge merge) =>
            Calls.gossip_merge(this, key, (int)merge).FirstOrDefault()?.Value;

        /// <summary>
        /// Follows the merged value of a key: the present one, then each that differs from the one
        /// before, as changes of kind <see cref="ChangeKind.Merged"/>. Their value is null if there
        /// is no result. One change of kind <see cref="ChangeKind.InitialDone"/> follows the first.
        /// </summary>
        /// <param name="key">The key.</param>
        /// <param name="merge">How to merge the values.</param>
        /// <param name="cancellationToken">
        /// Makes waits for results fail with <see cref="OperationCanceledException"/>.
        /// </param>
        /// <returns>The changes. Dispose of them after use.</returns>
        public Changes MergedChanges(string key, Merge merge,
            CancellationToken cancellationToken = default(CancellationToken))
        {
            if (key == null)
            {
                throw new ArgumentNullException(nameof(key));
            }
            return Changes(new ChangeFilter { Kinds = ChangeKind.Merged, Key = key, Merge = merge },
                cancellationToken);
        }

        /// <summary>
        /// Merges the entries of all present members under a key by your own rule. Both functions
        /// run as the handlers of <see cref="Subscribe(ChangeFilter, Action{Change})"/> do, but not
        /// while the node is not synced.
        /// </summary>
        /// <typeparam name="T">The result, compared by its <c>Equals</c>.</typeparam>
        /// <param name="key">The key.</param>
        /// <param name="fold">Computes the result from the entries, by member id.</param>
        /// <param name="handler">Gets the first result, then each that differs.</param>
        /// <returns>The subscription. Dispose of it to end the calls.</returns>
        public Subscription OnFold<T>(string key, Func<IReadOnlyDictionary<string, Entry>, T> fold,
            Action<T> handler)
        {
            _ = handler ?? throw new ArgumentNullException(nameof(handler));
            Func<Change, (bool IsNew, T Result)> next = Folding(key, fold);
            return SubscribeCall(FoldFilter(key), change =>
            {
                if (next(change) is (true, var result))
                {
                    handler(result);
                }
            }, handler);
        }

        /// <summary>Merges entries by your own rule, and awaits the handler's task.</summary>
        /// <inheritdoc cref="OnFold{T}(string, Func{IReadOnlyDictionary{string, Entry}, T},
        /// Action{T})"/>
        public Subscription OnFold<T>(string key, Func<IReadOnlyDictionary<string, Entry>, T> fold,
            Func<T, Task> handler)
        {
            _ = handler ?? throw new ArgumentNullException(nameof(handler));
            Func<Change, (bool IsNew, T Result)> next = Folding(key, fold);
            return Subscribe(FoldFilter(key), change =>
                next(change) is (true, var result) ? handler(result) : Task.CompletedTask);
        }

        /// <summary>
        /// Merges entries by your own rule, and awaits the handler's <c>Task</c> or
        /// <c>ValueTask</c>. A handler with any other result is synchronous.
        /// </summary>
        public Subscription OnFold<T, TResult>(string key,
            Func<IReadOnlyDictionary<string, Entry>, T> fold, Func<T, TResult> handler) =>
            Handlers.FromResult(handler) is Func<T, Task> awaited
                ? OnFold(key, fold, awaited)
                : OnFold(key, fold, new Action<T>(result => handler(result)));

        private static ChangeFilter FoldFilter(string key) => new ChangeFilter
        {
            Kinds = ChangeKind.Entries | ChangeKind.Members | ChangeKind.Synced,
            Key = key ?? throw new ArgumentNullException(nameof(key)),
            Initial = true,
        };

        /// <summary>Returns a function that folds the entries after a change.</summary>
        private Func<Change, (bool IsNew, T Result)> Folding<T>(
            string key, Func<IReadOnlyDictionary<string, Entry>, T> fold)
        {
            _ = fold ?? throw new ArgumentNullException(nameof(fold));
            bool isListed = false, hasResult = false;
            T last = default!;
            return change =>
            {
                isListed |= change.Kind == ChangeKind.InitialDone;
                List<Entry>? entries = null;
                int status = !isListed ? (int)GossipStatus.NotReady
                    : TryCalls.gossip_get(this, null, key, Constants.GetSynced, out entries);
                if (status == (int)GossipStatus.NotReady || status == (int)GossipStatus.Closed)
                {
                    return (false, last);
                }
                Errors.Check(status);
                T result = fold(entries!.ToDictionary(entry => entry.Member));
                if (hasResult && EqualityComparer<T>.Default.Equals(last, result))
                {
                    return (false, last);
                }
                (hasResult, last) = (true, result);
                return (true, result);
            };
        }
    }
}
