using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages.Wire;

namespace Barnabas.Messages;

/// <summary>
/// Decodes requests from untrusted frames, which exclude the four-byte length prefix. Except in small frames, all bytes are validated
/// before anything is allocated, so a malformed frame causes at most 64 KiB of allocations. Stateless.
/// </summary>
public static class RequestDecoder
{
    /// <summary>Reads the header without allocating. For an unknown API, reads only the key and the version.</summary>
    /// <exception cref="MalformedException">The frame is shorter than its header.</exception>
    public static RequestHeaderView ReadHeader(ReadOnlySpan<byte> frame)
    {
        var reader = new ByteReader(frame);
        var key = reader.ReadInt16();
        var version = reader.ReadInt16();
        if (ApiTable.Find(key) is not { } api)
        {
            return new RequestHeaderView { Key = key, Version = version };
        }

        var correlationId = reader.ReadInt32();
        int clientIdLength = reader.ReadInt16();
        var clientIdOffset = reader.Position;
        reader.Skip(Math.Max(0, clientIdLength));
        if (api.RequestHeaderVersion(version) >= 2)
        {
            SkipTags(ref reader);
        }

        return new RequestHeaderView
        {
            Api = api,
            Key = key,
            Version = version,
            CorrelationId = correlationId,
            ClientIdOffset = clientIdOffset,
            ClientIdLength = clientIdLength,
            BodyOffset = reader.Position,
        };
    }

    /// <summary>Reads the header and the body of a frame. The body is null if the API does not have the requested version.</summary>
    /// <exception cref="MalformedException">The API is unknown, or the bytes do not match the header or the schema.</exception>
    public static RequestHeaderView Decode(ReadOnlySpan<byte> frame, out IMessage? body)
    {
        var header = ReadHeader(frame);
        var api = header.Api ?? throw new MalformedException($"unknown API key {header.Key}");
        body = api.Supports(header.Version) ? ReadBody(frame[header.BodyOffset..], api.Key, header.Version) : null;
        return header;
    }

    /// <summary>Returns a deep copy of a request, as it would be decoded in this version.</summary>
    /// <exception cref="UnsupportedVersionException">The version cannot represent the request.</exception>
    public static IMessage Copy(IMessage request, short version)
    {
        var reader = new ByteReader(MessageCodec.Encode(request, version));
        return ApiTable.ReadRequest((ApiKey)request.Schema.Key, ref reader, version);
    }

    private static IMessage ReadBody(ReadOnlySpan<byte> body, ApiKey key, short version)
    {
        if (body.Length > MessageCodec.MaxUnvalidatedBytes)
        {
            var walk = new ByteReader(body);
            MessageValidator.Validate(ApiTable.RequestSchema(key), ref walk, version);
        }

        var reader = new ByteReader(body);
        return ApiTable.ReadRequest(key, ref reader, version);
    }

    private static void SkipTags(ref ByteReader reader)
    {
        for (var remaining = reader.ReadUVarInt(); remaining > 0; remaining--)
        {
            reader.ReadUVarInt();
            var length = reader.ReadUVarInt();
            reader.Skip(length <= int.MaxValue ? (int)length : int.MaxValue);
        }
    }
}
