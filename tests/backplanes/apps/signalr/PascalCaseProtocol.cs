using System;
using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Options;

namespace Chat;

/// <summary>A second hub protocol. Unlike MessagePack, it needs no NuGet package.</summary>
internal sealed class PascalCaseProtocol : IHubProtocol
{
    private readonly JsonHubProtocol json =
        new(Options.Create(new JsonHubProtocolOptions { PayloadSerializerOptions = new() }));

    public string Name => "pascal";

    public int Version => json.Version;

    public TransferFormat TransferFormat => json.TransferFormat;

    public bool IsVersionSupported(int version) => json.IsVersionSupported(version);

    public ReadOnlyMemory<byte> GetMessageBytes(HubMessage message) =>
        json.GetMessageBytes(message);

    public void WriteMessage(HubMessage message, IBufferWriter<byte> output) =>
        json.WriteMessage(message, output);

    public bool TryParseMessage(ref ReadOnlySequence<byte> input, IInvocationBinder binder,
        [NotNullWhen(true)] out HubMessage? message) =>
        json.TryParseMessage(ref input, binder, out message);
}
