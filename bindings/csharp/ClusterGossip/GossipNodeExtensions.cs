using System;

namespace ClusterGossip
{
    /// <summary>
    /// Further forms of <c>Set</c>. They call <see cref="INode.SetValue{T}"/>, so that a fake
    /// needs no method for them.
    /// </summary>
    public static class GossipNodeExtensions
    {
        /// <summary>
        /// Sets one of the node's entries to the integer or <c>double</c> that is read back as
        /// this number. Never waits for the network.
        /// </summary>
        /// <param name="node">The node.</param>
        /// <param name="key">The key.</param>
        /// <param name="value">The value.</param>
        /// <param name="ttl">Time to live, after which the entry is deleted; null: never.</param>
        /// <param name="ifChanged">As for <see cref="Node.SetValue{T}"/>.</param>
        /// <returns>The entry's sequence number.</returns>
        /// <exception cref="ArgumentException">The value has too many digits.</exception>
        public static ulong Set(this INode node, string key, decimal value, TimeSpan? ttl = null,
            bool ifChanged = false) => node.SetValue(key, value, ttl, ifChanged);

        /// <summary>Sets one of the node's entries to a message of any type.</summary>
        /// <inheritdoc cref="Set(INode, string, decimal, TimeSpan?, bool)" path="/param|/returns"/>
        public static ulong Set(this INode node, string key, Message value, TimeSpan? ttl = null,
            bool ifChanged = false) => node.SetValue(key, value, ttl, ifChanged);
    }
}
