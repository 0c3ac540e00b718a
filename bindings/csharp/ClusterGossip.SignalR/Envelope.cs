using System;
using System.Collections.Generic;
using System.IO;
using Microsoft.AspNetCore.SignalR;

namespace ClusterGossip.SignalR;

/// <summary>What a server asks of the others. The numbers are part of the wire format.</summary>
internal enum Command : byte
{
    SendAll = 1,
    SendConnections = 2,
    SendGroups = 3,
    SendUsers = 4,
    AddToGroup = 5,
    RemoveFromGroup = 6,
    Invoke = 7,
    Complete = 8,
    Cancel = 9,
}

/// <summary>A message between servers. Readers ignore appended fields.</summary>
internal sealed record Envelope(Command Command)
{
    /// <summary>
    /// Tells a server that its messages were lost. It cancels no invocation, so a server that does
    /// not know this meaning ignores it.
    /// </summary>
    internal static readonly Envelope LossReport = new(Command.Cancel);

    /// <summary>The connections, groups or users that the command addresses.</summary>
    internal IReadOnlyList<string> Targets { get; init; } = [];

    internal IReadOnlyList<string> ExcludedConnections { get; init; } = [];

    /// <summary>The group to join or leave, or the ID of an invocation.</summary>
    internal string Subject { get; init; } = "";

    /// <summary>The hub message in each protocol, so receivers need not know its types.</summary>
    internal IReadOnlyList<SerializedMessage> Payloads { get; init; } = [];

    /// <exception cref="InvalidDataException">The message is malformed.</exception>
    internal static Envelope Decode(byte[] data)
    {
        using var reader = new BinaryReader(new MemoryStream(data));
        try
        {
            var envelope = new Envelope((Command)reader.ReadByte())
            {
                Targets = ReadList(reader, reader.ReadString),
                ExcludedConnections = ReadList(reader, reader.ReadString),
                Subject = reader.ReadString(),
                Payloads = ReadList(reader, () => new SerializedMessage(
                    reader.ReadString(), reader.ReadBytes(ReadLength(reader)))),
            };
            return envelope.IsValid()
                ? envelope
                : throw new InvalidDataException($"Invalid command {envelope.Command}.");
        }
        catch (Exception error) when (error is IOException or FormatException)
        {
            throw new InvalidDataException(error.Message, error);
        }
    }

    internal byte[] Encode()
    {
        var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream);
        writer.Write((byte)Command);
        WriteList(writer, Targets, writer.Write);
        WriteList(writer, ExcludedConnections, writer.Write);
        writer.Write(Subject);
        WriteList(writer, Payloads, payload =>
        {
            writer.Write(payload.ProtocolName);
            writer.Write7BitEncodedInt(payload.Serialized.Length);
            writer.Write(payload.Serialized.Span);
        });
        return stream.ToArray();
    }

    private bool IsValid() => Command switch
    {
        >= Command.SendAll and <= Command.SendUsers => Payloads.Count > 0,
        Command.AddToGroup or Command.RemoveFromGroup => Targets.Count == 1,
        Command.Invoke => Targets.Count == 1 && Payloads.Count > 0,
        Command.Complete => Payloads.Count == 1,
        Command.Cancel => true,
        _ => false,
    };

    // Checked before anything is allocated.
    private static int ReadLength(BinaryReader reader)
    {
        int length = reader.Read7BitEncodedInt();
        return (uint)length <= reader.BaseStream.Length - reader.BaseStream.Position
            ? length
            : throw new InvalidDataException($"The length {length} exceeds the message.");
    }

    private static T[] ReadList<T>(BinaryReader reader, Func<T> read)
    {
        var items = new T[ReadLength(reader)];
        for (int index = 0; index < items.Length; index++)
        {
            items[index] = read();
        }
        return items;
    }

    private static void WriteList<T>(BinaryWriter writer, IReadOnlyList<T> items, Action<T> write)
    {
        writer.Write7BitEncodedInt(items.Count);
        foreach (T item in items)
        {
            write(item);
        }
    }
}
