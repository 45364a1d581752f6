namespace Barnabas.Messages;

/// <summary>
/// The negotiation of the APIs that Kafka does not have. A broker lists them only if the ApiVersions request has a tagged field that other
/// brokers ignore, so other clients never see them, and no broker receives a request that it does not serve. Stateless.
/// </summary>
public static class PrivateApis
{
    private const uint Tag = (uint)ApiTable.FirstPrivateKey;

    /// <summary>Adds the field that requests the private APIs, which needs version 3 or later. Returns the request.</summary>
    public static ApiVersionsRequest Request(ApiVersionsRequest request)
    {
        request.UnknownTags = [new UnknownTag(Tag, [])];
        return request;
    }

    /// <summary>Returns whether the response should list the private APIs.</summary>
    public static bool AreRequested(ApiVersionsRequest request) => request.UnknownTags?.Any(field => field.Tag == Tag) == true;
}
