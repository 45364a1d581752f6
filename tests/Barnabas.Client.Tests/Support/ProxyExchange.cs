using System.Buffers.Binary;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Broker.Faults;
using Barnabas.Messages;

namespace Barnabas.Client.Tests.Support;

/// <summary>One request at a <see cref="ProtocolProxy"/>, and its response. Owned by the thread of its connection.</summary>
internal sealed class ProxyExchange
{
    private readonly byte[] _frame;
    private readonly int _bodyOffset,
        _correlationId;
    private readonly Func<ProxyExchange, byte[]?> _forward;

    /// <summary>Parses the header of a request frame without its length prefix.</summary>
    public ProxyExchange(byte[] frame, int brokerPort, Func<ProxyExchange, byte[]?> forward)
    {
        (_frame, BrokerPort, _forward) = (frame, brokerPort, forward);
        var reader = new ByteReader(frame);
        (Api, Version, _correlationId) = ((ApiKey)reader.ReadInt16(), reader.ReadInt16(), reader.ReadInt32());
        var length = Math.Max((int)reader.ReadInt16(), 0);
        ClientId = Encoding.UTF8.GetString(frame, reader.Position, length);

        // The client sends no tagged fields in headers, so their count takes one byte.
        _bodyOffset = reader.Position + length + (ApiTable.Get(Api).RequestHeaderVersion(Version) >= 2 ? 1 : 0);
    }

    public ApiKey Api { get; }

    public short Version { get; }

    public string ClientId { get; }

    /// <summary>The port of the broker behind the proxy.</summary>
    public int BrokerPort { get; }

    public ReadOnlySpan<byte> RequestFrame => _frame;

    /// <summary>The response for the client, with its header; null until there is one.</summary>
    public byte[]? ResponseFrame { get; private set; }

    public bool IsForwarded { get; private set; }

    /// <summary>Whether the connection is closed instead of responding.</summary>
    public bool ClosesConnection { get; set; }

    public T GetRequest<T>()
        where T : IMessage<T> => MessageCodec.Decode<T>(_frame.AsSpan(_bodyOffset), Version);

    /// <summary>Forwards the request to the broker, at most once, and waits for its response.</summary>
    public void Forward()
    {
        if (!IsForwarded)
        {
            IsForwarded = true;
            ResponseFrame = _forward(this);
        }
    }

    /// <summary>Returns the response, forwarding the request first if there is none.</summary>
    public T GetResponse<T>()
        where T : IMessage<T>
    {
        if (ResponseFrame is null)
        {
            Forward();
        }

        return FrameCodec.DecodeResponse<T>(ResponseFrame, Version, out _);
    }

    /// <summary>Modifies the response, forwarding the request first if there is none.</summary>
    public void EditResponse<T>(Action<T> edit)
        where T : IMessage<T>
    {
        var response = GetResponse<T>();
        edit(response);
        Respond(response);
    }

    /// <summary>Sets the response. A request that has not been forwarded never reaches the broker.</summary>
    public void Respond(IMessage response)
    {
        using var writer = new ByteWriter();
        FrameCodec.WriteResponse(writer, response, Version, _correlationId);
        ResponseFrame = writer.Written.ToArray();
    }

    /// <summary>Responds with the same error for every item in the request.</summary>
    public void Fail(ErrorCode error) => Respond(InjectedErrorResponses.Create(Api, Version, _frame.AsSpan(_bodyOffset), error));

    /// <summary>
    /// Forwards the request, and sets the throttle time of a Produce response or of a response that starts with that field.
    /// </summary>
    public void Throttle(int ms)
    {
        Forward();
        if (Api == ApiKey.Produce)
        {
            EditResponse<ProduceResponse>(response => response.ThrottleTimeMs = ms);
        }
        else if (Version >= ApiTable.Get(Api).FirstThrottled)
        {
            var reader = new ByteReader(ResponseFrame);
            FrameCodec.ReadResponseHeader(ref reader, Api, Version);
            BinaryPrimitives.WriteInt32BigEndian(ResponseFrame.AsSpan(reader.Position), ms);
        }
    }
}
