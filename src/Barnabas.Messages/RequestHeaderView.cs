namespace Barnabas.Messages;

/// <summary>The header of a request. It copies nothing: offsets are relative to the start of the frame. Immutable.</summary>
public readonly struct RequestHeaderView
{
    /// <summary>The header to assume for a raw SASL token, which clients send without a header after SaslHandshake version 0.</summary>
    public static RequestHeaderView RawSaslToken =>
        new()
        {
            Api = ApiTable.Get(ApiKey.SaslAuthenticate),
            Key = (short)ApiKey.SaslAuthenticate,
            ClientIdLength = -1,
            IsMissing = true,
        };

    /// <summary>The requested API, or null if the key is unknown. In that case only the key and the version are set.</summary>
    public ApiInfo? Api { get; init; }

    /// <summary>The API key as the client sent it.</summary>
    public short Key { get; init; }

    /// <summary>The API version as the client sent it.</summary>
    public short Version { get; init; }

    /// <summary>The ID that the response header repeats.</summary>
    public int CorrelationId { get; init; }

    /// <summary>The offset of the client ID, whose bytes are not validated as UTF-8.</summary>
    public int ClientIdOffset { get; init; }

    /// <summary>The length of the client ID in bytes; negative if it is null.</summary>
    public int ClientIdLength { get; init; }

    /// <summary>The offset of the request body.</summary>
    public int BodyOffset { get; init; }

    /// <summary>Whether the frame has no header, as for a raw SASL token. The response is then sent without a header too.</summary>
    public bool IsMissing { get; init; }

    /// <summary>Returns the bytes of the client ID within the frame; empty if the ID is null.</summary>
    public ReadOnlySpan<byte> GetClientId(ReadOnlySpan<byte> frame) => frame.Slice(ClientIdOffset, Math.Max(0, ClientIdLength));
}
