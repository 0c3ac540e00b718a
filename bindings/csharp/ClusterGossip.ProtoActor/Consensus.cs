using System;
using System.Collections.Generic;
using System.Collections.Immutable;
using System.Globalization;
using System.Linq;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;

namespace Proto.Cluster.Gossip
{
    /// <summary>Says whether all members agree on a value.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    public interface IConsensusHandle<T> : IDisposable
    {
        /// <summary>Waits until all members agree.</summary>
        /// <param name="ct">Ends the wait.</param>
        /// <returns>
        /// Whether they agree, and on what. False after a cancellation, and if the node is closed
        /// or has left.
        /// </returns>
        Task<(bool consensus, T value)> TryGetConsensus(CancellationToken ct);

        /// <summary>Waits until all members agree, for a limited time.</summary>
        /// <param name="maxWait">Maximum wait.</param>
        /// <param name="cancellationToken">Ends the wait.</param>
        /// <returns>As for the other overload. False after the time is over.</returns>
        Task<(bool consensus, T value)> TryGetConsensus(
            TimeSpan maxWait, CancellationToken cancellationToken);
    }

    /// <summary>
    /// Names values in messages that must be the same at all members, under one key or several.
    /// </summary>
    /// <typeparam name="T">
    /// The type of the value: a number, a text, or another type with value equality.
    /// </typeparam>
    public class ConsensusCheckBuilder<T> : IConsensusCheckDefinition<T>
    {
        private readonly ImmutableList<KeyValuePair<string, Func<Any, object?>>> parts;

        /// <summary>Names a value under a key.</summary>
        /// <param name="key">The key.</param>
        /// <param name="getValue">Reads the value. Null prevents consensus.</param>
        public ConsensusCheckBuilder(string key, Func<Any, T?> getValue)
            : this(ImmutableList<KeyValuePair<string, Func<Any, object?>>>.Empty, key,
                any => getValue(any))
        {
            if (getValue == null)
            {
                throw new ArgumentNullException(nameof(getValue));
            }
        }

        private protected ConsensusCheckBuilder(ConsensusCheckBuilder<T> other)
        {
            parts = other.parts;
        }

        private ConsensusCheckBuilder(
            ImmutableList<KeyValuePair<string, Func<Any, object?>>> others, string key,
            Func<Any, object?> getValue)
        {
            if (key == null)
            {
                throw new ArgumentNullException(nameof(key));
            }
            parts = others.Add(new KeyValuePair<string, Func<Any, object?>>(key, getValue));
        }

        /// <summary>The keys.</summary>
        public IImmutableSet<string> AffectedKeys =>
            parts.Select(part => part.Key).ToImmutableHashSet();

        /// <inheritdoc/>
        public ConsensusCheck<T> Check => (state, memberIds) =>
        {
            List<object?> found = (
                from id in memberIds
                from part in parts
                let entry = state.Members.GetValueOrDefault(id)?.Values.GetValueOrDefault(part.Key)
                select entry?.Value == null ? null : part.Value(entry.Value)).Distinct().ToList();
            return found.Count == 1 && found[0] is T value ? (true, value) : (false, default!);
        };

        /// <summary>Names a value in the messages under a key.</summary>
        /// <typeparam name="TE">The type of the messages.</typeparam>
        /// <param name="key">The key.</param>
        /// <param name="getValue">Reads the value. Null prevents consensus.</param>
        /// <returns>The definition.</returns>
        public static ConsensusCheckBuilder<T> Create<TE>(string key, Func<TE, T?> getValue)
            where TE : IMessage, new() =>
            new ConsensusCheckBuilder<T>(
                ImmutableList<KeyValuePair<string, Func<Any, object?>>>.Empty, key,
                Unpacking(getValue));

        /// <summary>The value in the messages under another key must be the same as well.</summary>
        /// <typeparam name="TE">The type of the messages.</typeparam>
        /// <param name="key">The key.</param>
        /// <param name="getValue">Reads the value. Null prevents consensus.</param>
        /// <returns>A new definition.</returns>
        public ConsensusCheckBuilder<T> InConsensusWith<TE>(string key, Func<TE, T?> getValue)
            where TE : IMessage, new() =>
            new ConsensusCheckBuilder<T>(parts, key, Unpacking(getValue));

        /// <summary>Reads the value of an entry. Null if its values differ.</summary>
        internal object? ValueOf(Entry entry)
        {
            Any any = Values.Any(entry);
            List<object?> found = parts.Where(part => part.Key == entry.Key)
                .Select(part => part.Value(any)).Distinct().ToList();
            return found.Count == 1 ? found[0] : null;
        }

        private static Func<Any, object?> Unpacking<TE>(Func<TE, T?> getValue)
            where TE : IMessage, new()
        {
            if (getValue == null)
            {
                throw new ArgumentNullException(nameof(getValue));
            }
            // A message of another type has no value, also where T is a number.
            return any => Values.TryUnpack(any.TypeUrl, any.Value, out TE message)
                ? (object?)getValue(message)
                : null;
        }
    }

    /// <summary>A consensus on what a definition names.</summary>
    internal sealed class ConsensusHandle<T> : IConsensusHandle<T>
    {
        private readonly ConsensusCheckBuilder<T> definition;
        private readonly Consensus consensus;

        internal ConsensusHandle(Node node, ConsensusCheckBuilder<T> definition)
        {
            this.definition = definition;
            ValueNumbers numbers = new ValueNumbers(node);
            byte[]? Part(Entry entry)
            {
                object? value = definition.ValueOf(entry);
                if (value == null)
                {
                    return null;
                }
                return value is string || value.GetType().IsPrimitive
                    ? Encoding.UTF8.GetBytes(Convert.ToString(value, CultureInfo.InvariantCulture)!)
                    : BitConverter.GetBytes(numbers.NumberOf(entry, value));
            }

            Agreement? agreement = null;
            foreach (string key in definition.AffectedKeys)
            {
                // The part is computed for each key.
                agreement = agreement?.And(key, "?")
                    ?? new Agreement(key) { Part = Part };
            }
            consensus = node.Consensus(agreement!);
        }

        public Task<(bool consensus, T value)> TryGetConsensus(CancellationToken ct) =>
            TryGetConsensus(Timeout.InfiniteTimeSpan, ct);

        public async Task<(bool consensus, T value)> TryGetConsensus(
            TimeSpan maxWait, CancellationToken cancellationToken)
        {
            try
            {
                Entry agreed = await consensus.WaitAsync(maxWait, cancellationToken)
                    .ConfigureAwait(false);
                return (true, (T)definition.ValueOf(agreed)!);
            }
            catch (Exception error)
                when (error is GossipTimeoutException || error is OperationCanceledException
                    || Values.HasLeft(error))
            {
                return (false, default!);
            }
        }

        public void Dispose() => consensus.Dispose();
    }

    /// <summary>
    /// Gives equal values the same number, for values that have no text of their own. Only keeps
    /// the present value of each member and key.
    /// </summary>
    internal sealed class ValueNumbers
    {
        private readonly Node node;
        private readonly Dictionary<(string member, string key), object> present =
            new Dictionary<(string member, string key), object>();
        private readonly Dictionary<object, (long number, int uses)> numbers =
            new Dictionary<object, (long number, int uses)>();
        private long last;

        /// <summary>Number of present values at which those of departed members go.</summary>
        private int limit = 64;

        internal ValueNumbers(Node node)
        {
            this.node = node;
        }

        /// <summary>Returns the number of a value, which replaces the entry's former one.</summary>
        internal long NumberOf(Entry entry, object value)
        {
            if (!numbers.TryGetValue(value, out (long number, int uses) known))
            {
                known = (++last, 0);
            }
            numbers[value] = (known.number, known.uses + 1);
            Forget((entry.Member, entry.Key));
            present[(entry.Member, entry.Key)] = value;
            if (present.Count > limit)
            {
                ForgetDeparted();
                limit = 2 * present.Count;
            }
            return known.number;
        }

        /// <summary>The library asks again for the entries of a member that returns.</summary>
        private void ForgetDeparted()
        {
            HashSet<string> members = node.Members().Select(member => member.Id).ToHashSet();
            foreach ((string member, string key) place in present.Keys
                .Where(place => !members.Contains(place.member)).ToList())
            {
                Forget(place);
            }
        }

        private void Forget((string member, string key) place)
        {
            if (present.Remove(place, out object? value))
            {
                (long number, int uses) = numbers[value];
                if (uses == 1)
                {
                    numbers.Remove(value);
                }
                else
                {
                    numbers[value] = (number, uses - 1);
                }
            }
        }
    }
}
