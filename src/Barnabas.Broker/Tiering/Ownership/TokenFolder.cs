using Barnabas.Base.Seams;
using Barnabas.Broker.Tiering.Stores;

namespace Barnabas.Broker.Tiering.Ownership;

/// <summary>The name of a stored <see cref="OwnerToken"/>. Immutable.</summary>
/// <param name="TimelineId">The timeline.</param>
/// <param name="Writer">A broker ID, or the name of a command.</param>
internal sealed record TokenName(string TimelineId, string Writer);

/// <summary>
/// The stored tokens of one cluster ID. Each object has one writer, so no write needs to be conditional. Immutable; blocks, and throws
/// <see cref="TieredStorageException"/>.
/// </summary>
internal sealed class TokenFolder(IObjectStore store, StoreKeys keys, string clusterId)
{
    private readonly string _folder = $"{keys.Tokens}{clusterId}/";

    /// <summary>Lists the tokens. File systems and their tools add hidden files, which do not count.</summary>
    public List<TokenName> List() =>
        [
            .. store
                .ListNames(_folder)
                .Select(name => name.Split('.'))
                .Where(parts => parts is [not "", _])
                .Select(parts => new TokenName(parts[0], parts[1])),
        ];

    /// <summary>Returns a token's offset, or null if the token has been deleted.</summary>
    public long? FindOffset(TokenName name) => store.FindNumber(GetKey(name));

    public void Write(TokenName name, long offset) => store.WriteText(GetKey(name), $"{offset}\n");

    public void Delete(TokenName name) => store.Delete(GetKey(name));

    private string GetKey(TokenName name) => $"{_folder}{name.TimelineId}.{name.Writer}";
}
