using System.Text;
using System.Text.Json;
using Barnabas.Base;

namespace Barnabas.Cluster.Raft;

/// <summary>
/// A node's persistent Raft state. It is written to disk before it takes effect, because a lost vote could produce two leaders. Immutable.
/// </summary>
/// <param name="Epoch">The latest known epoch, or 0 before the first election.</param>
/// <param name="LeaderId">The epoch's leader, or -1 if unknown.</param>
/// <param name="Voted">The candidate that this node voted for in the epoch, while no leader is known.</param>
public sealed record QuorumState(int Epoch, int LeaderId, ReplicaKey? Voted)
{
    /// <summary>The state before the first election.</summary>
    public static readonly QuorumState Initial = new(0, -1, null);

    /// <summary>
    /// Formats the <c>quorum-state</c> file as one line of JSON. <paramref name="staticVoters"/> has the voter IDs for kraft.version 0, and
    /// is null for version 1.
    /// </summary>
    public string ToText(IReadOnlyList<int>? staticVoters)
    {
        if (staticVoters is null)
        {
            var voted = Voted ?? new ReplicaKey(-1, Uuid.Zero);
            return $"{{\"leaderId\":{LeaderId},\"leaderEpoch\":{Epoch},\"votedId\":{voted.Id},"
                + $"\"votedDirectoryId\":\"{voted.DirectoryId}\",\"data_version\":1}}";
        }

        var text = new StringBuilder();
        foreach (var id in staticVoters)
        {
            text.Append(text.Length == 0 ? "" : ",").Append($"{{\"voterId\":{id}}}");
        }

        return $"{{\"clusterId\":\"\",\"leaderId\":{LeaderId},\"leaderEpoch\":{Epoch},\"votedId\":{Voted?.Id ?? -1},"
            + $"\"appliedOffset\":0,\"currentVoters\":[{text}],\"data_version\":0}}";
    }

    /// <summary>Parses either version of the file.</summary>
    /// <exception cref="MalformedException">The text is not a valid quorum state.</exception>
    public static QuorumState Parse(ReadOnlySpan<byte> text)
    {
        var fields = new Dictionary<string, string>();
        try
        {
            var reader = new Utf8JsonReader(text);
            while (reader.Read())
            {
                if (reader.TokenType == JsonTokenType.PropertyName && reader.CurrentDepth == 1)
                {
                    var name = reader.GetString()!;
                    reader.Read();
                    fields[name] = reader.TokenType is JsonTokenType.Number or JsonTokenType.String
                        ? Encoding.UTF8.GetString(reader.ValueSpan)
                        : "";
                    reader.Skip();
                }
            }
        }
        catch (JsonException e)
        {
            throw new MalformedException($"quorum-state is not valid JSON: {e.Message}");
        }

        if (GetNumber(fields, "data_version", -1) is not (0 or 1) and var version)
        {
            throw new MalformedException($"quorum-state has data_version {version}; only 0 and 1 are supported");
        }

        var votedId = GetNumber(fields, "votedId", -1);
        var directory = Uuid.TryParse(fields.GetValueOrDefault("votedDirectoryId", ""), out var id) ? id : Uuid.Zero;
        return new QuorumState(
            GetNumber(fields, "leaderEpoch", null),
            GetNumber(fields, "leaderId", -1),
            votedId < 0 ? null : new ReplicaKey(votedId, directory)
        );
    }

    /// <summary>Parses the voter IDs, which only version 0 stores in the file.</summary>
    /// <exception cref="MalformedException">The text is not a valid quorum state.</exception>
    public static IReadOnlyList<int> ParseStaticVoters(ReadOnlySpan<byte> text)
    {
        var voters = new List<int>();
        try
        {
            var reader = new Utf8JsonReader(text);
            while (reader.Read())
            {
                if (reader.TokenType == JsonTokenType.PropertyName && reader.ValueTextEquals("voterId"u8) && reader.Read())
                {
                    voters.Add(
                        reader.TryGetInt32(out var id)
                            ? id
                            : throw new MalformedException("quorum-state has a voterId that is not a number")
                    );
                }
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new MalformedException($"quorum-state is not valid JSON: {e.Message}");
        }

        return voters;
    }

    private static int GetNumber(Dictionary<string, string> fields, string name, int? absent)
    {
        if (!fields.TryGetValue(name, out var text) && absent is { } value)
        {
            return value;
        }

        return int.TryParse(text, System.Globalization.CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new MalformedException($"quorum-state has no numeric {name}");
    }
}
