namespace Barnabas.Broker.Http;

/// <summary>An HTTP response. Immutable.</summary>
/// <param name="Status">The status code.</param>
/// <param name="ContentType">The media type of the body.</param>
/// <param name="Body">The body in chunks, which are generated as they are sent; each is valid until the next is requested. Not enumerated
/// for HEAD.</param>
internal sealed record HttpReply(int Status, string ContentType, IAsyncEnumerable<ReadOnlyMemory<byte>> Body)
{
    /// <summary>The length of the body, or -1 if it is not known in advance.</summary>
    public int Length { get; private init; } = -1;

    /// <summary>Returns a response with one line of plain text.</summary>
    public static HttpReply FromText(int status, string text)
    {
        var bytes = System.Text.Encoding.UTF8.GetBytes(text + "\n");
        return new HttpReply(status, "text/plain; charset=utf-8", AsSingleChunk(bytes)) { Length = bytes.Length };
    }

    private static async IAsyncEnumerable<ReadOnlyMemory<byte>> AsSingleChunk(byte[] bytes)
    {
        await Task.CompletedTask.ConfigureAwait(false);
        yield return bytes;
    }
}
