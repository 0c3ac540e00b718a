using System;
using System.Runtime.CompilerServices;

namespace ClusterGossip.Interop
{
    /// <summary>Converts the arguments of <see cref="TryCalls"/> to C types.</summary>
    internal static class Arguments
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        internal static void RefuseNull(bool isNull, string name) =>
            _ = isNull ? throw new ArgumentNullException(name) : 0;

        internal static UIntPtr Size(int number, string name) => number >= 0
            ? (UIntPtr)(uint)number
            : throw new ArgumentOutOfRangeException(name, number, name + " must not be negative");

        internal static UIntPtr Quorum(int number, string name) =>
            number == Node.QuorumAuto ? UIntPtr.Zero - 1 : Size(number, name);

        /// <summary>Rounds up, because 0 means no limit or the default.</summary>
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        internal static long Milliseconds(TimeSpan? time, long max, string name) =>
            time.GetValueOrDefault().Ticks == 0 ? 0 : RoundUp(time!.Value, max, name);

        private static long RoundUp(TimeSpan time, long max, string name) =>
            time.Ticks > 0 && time.TotalMilliseconds <= max
                ? ((time.Ticks - 1) / TimeSpan.TicksPerMillisecond) + 1
                : throw new ArgumentOutOfRangeException(name, time, "it is negative or too long");
    }

    /// <summary>Bytes for a native call: the start of an array, or fixed memory.</summary>
    internal readonly unsafe struct Bytes
    {
        // An empty value needs an address, because NULL means no value.
        private static readonly byte[] Empty = new byte[1];

        internal readonly int Length;
        private readonly byte[]? array;
        private readonly IntPtr address;

        internal Bytes(byte[]? array, int length) =>
            (this.array, address, Length) = (array?.Length == 0 ? Empty : array, default, length);

        internal Bytes(void* start, int length) =>
            (array, address, Length) = (length == 0 ? Empty : null, (IntPtr)start, length);

        internal bool IsNull => array == null && address == IntPtr.Zero;

        public static implicit operator Bytes(byte[]? all) => new Bytes(all, all?.Length ?? 0);

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public ref byte GetPinnableReference() =>
            ref array == null ? ref *(byte*)address : ref array[0];
    }
}
