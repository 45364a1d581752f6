using Barnabas.Base.Bytes;
using Barnabas.Messages;

namespace Barnabas.Broker.Network;

/// <summary>Locates the throttle time in an encoded response. Stateless.</summary>
internal static class ThrottleField
{
    private const int ApiEntryBytes = 6;

    /// <summary>Returns the offset of the throttle time, or -1 if the version has no such field.</summary>
    /// <param name="api">The response's API.</param>
    /// <param name="version">The response's version.</param>
    /// <param name="reply">The whole response, including the length prefix and the header.</param>
    /// <param name="bodyOffset">The offset of the body.</param>
    public static int Find(ApiInfo api, short version, ReadOnlySpan<byte> reply, int bodyOffset) =>
        version >= api.FirstThrottled
            ? bodyOffset
            : api.Key switch
            {
                ApiKey.ApiVersions when version >= 1 => GetOffsetAfterApiKeys(reply, bodyOffset, isFlexible: version >= api.FirstFlexible),
                ApiKey.OffsetDelete => bodyOffset + sizeof(short),

                // The throttle time is the last field, followed only by the count of tagged fields.
                ApiKey.CreateDelegationToken
                or ApiKey.RenewDelegationToken
                or ApiKey.ExpireDelegationToken
                or ApiKey.DescribeDelegationToken => reply.Length - sizeof(int) - (version >= api.FirstFlexible ? 1 : 0),
                _ => -1,
            };

    private static int GetOffsetAfterApiKeys(ReadOnlySpan<byte> reply, int bodyOffset, bool isFlexible)
    {
        var reader = new ByteReader(reply);
        reader.Skip(bodyOffset + sizeof(short));
        var apis = isFlexible ? (int)reader.ReadUVarInt() - 1 : reader.ReadInt32();
        return reader.Position + (apis * (isFlexible ? ApiEntryBytes + 1 : ApiEntryBytes));
    }
}
