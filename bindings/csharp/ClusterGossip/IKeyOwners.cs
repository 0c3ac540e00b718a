using System;
using System.Collections.Generic;

namespace ClusterGossip
{
    /// <summary>Sharding by a <see cref="Node"/>, for code whose tests use a fake.</summary>
    public interface IKeyOwners
    {
        /// <inheritdoc cref="Node.OwnersChanged"/>
        event EventHandler<Change>? OwnersChanged;

        /// <inheritdoc cref="Node.Owners(string, int, string, bool)"/>
        IReadOnlyList<GossipMember> Owners(string key, int count = 1, string? tag = null,
            bool zones = false);

        /// <inheritdoc cref="Node.Owners(byte[], int, string, bool)"/>
        IReadOnlyList<GossipMember> Owners(byte[] key, int count = 1, string? tag = null,
            bool zones = false);

        /// <inheritdoc cref="Node.Owns(string, int, string, bool)"/>
        bool Owns(string key, int count = 1, string? tag = null, bool zones = false);

        /// <inheritdoc cref="Node.Owns(byte[], int, string, bool)"/>
        bool Owns(byte[] key, int count = 1, string? tag = null, bool zones = false);
    }
}
