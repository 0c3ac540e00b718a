using System;
using System.Collections.Generic;
using System.Linq;

namespace ClusterGossip.OldNames
{
    /// <summary>
    /// The common methods of LINQ on <see cref="Changes.ToBlockingEnumerable"/>, for programs that
    /// call them on <see cref="Changes"/> itself. The project property <c>ClusterGossipOldNames</c>
    /// imports them.
    /// </summary>
    /// <remarks>
    /// They have a namespace of their own, because they hide the LINQ of asynchronous sequences.
    /// </remarks>
    public static class BlockingLinq
    {
        /// <summary>Waits for the next change.</summary>
        public static Change First(this Changes changes) =>
            changes.ToBlockingEnumerable().First();

        /// <summary>Waits for the next change that meets a condition.</summary>
        public static Change First(this Changes changes, Func<Change, bool> predicate) =>
            changes.ToBlockingEnumerable().First(predicate);

        /// <summary>Waits for the next change; null at the end.</summary>
        public static Change? FirstOrDefault(this Changes changes) =>
            changes.ToBlockingEnumerable().FirstOrDefault();

        /// <summary>Waits for a change that meets a condition; null at the end.</summary>
        public static Change? FirstOrDefault(this Changes changes, Func<Change, bool> predicate) =>
            changes.ToBlockingEnumerable().FirstOrDefault(predicate);

        /// <summary>Waits for the next change; false at the end.</summary>
        public static bool Any(this Changes changes) =>
            changes.ToBlockingEnumerable().Any();

        /// <summary>Waits for a change that meets a condition; false at the end.</summary>
        public static bool Any(this Changes changes, Func<Change, bool> predicate) =>
            changes.ToBlockingEnumerable().Any(predicate);

        /// <summary>Counts all changes, until the subscription ends.</summary>
        public static int Count(this Changes changes) =>
            changes.ToBlockingEnumerable().Count();

        /// <summary>Counts those that meet a condition, until the subscription ends.</summary>
        public static int Count(this Changes changes, Func<Change, bool> predicate) =>
            changes.ToBlockingEnumerable().Count(predicate);

        /// <summary>The changes that meet a condition.</summary>
        public static IEnumerable<Change> Where(this Changes changes,
            Func<Change, bool> predicate) =>
            changes.ToBlockingEnumerable().Where(predicate);

        /// <summary>A result for each change.</summary>
        public static IEnumerable<T> Select<T>(this Changes changes, Func<Change, T> selector) =>
            changes.ToBlockingEnumerable().Select(selector);

        /// <summary>The next changes, up to a number.</summary>
        public static IEnumerable<Change> Take(this Changes changes, int count) =>
            changes.ToBlockingEnumerable().Take(count);

        /// <summary>The changes up to the first that does not meet a condition.</summary>
        public static IEnumerable<Change> TakeWhile(this Changes changes,
            Func<Change, bool> predicate) =>
            changes.ToBlockingEnumerable().TakeWhile(predicate);

        /// <summary>The changes after a number of them.</summary>
        public static IEnumerable<Change> Skip(this Changes changes, int count) =>
            changes.ToBlockingEnumerable().Skip(count);

        /// <summary>The changes from the first that does not meet a condition.</summary>
        public static IEnumerable<Change> SkipWhile(this Changes changes,
            Func<Change, bool> predicate) =>
            changes.ToBlockingEnumerable().SkipWhile(predicate);

        /// <summary>Waits for all changes, until the subscription ends.</summary>
        public static List<Change> ToList(this Changes changes) =>
            changes.ToBlockingEnumerable().ToList();

        /// <summary>Waits for all changes, until the subscription ends.</summary>
        public static Change[] ToArray(this Changes changes) =>
            changes.ToBlockingEnumerable().ToArray();
    }
}
