using System.Text.Json;
using System.Text.Json.Serialization;

namespace Barnabas.Histories.Model;

/// <summary>Parses a history from JSON lines. Stateless.</summary>
public static class HistoryReader
{
    private static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.CamelCase) },
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    };

    /// <summary>Parses the lines into a history.</summary>
    /// <exception cref="FormatException">A line is not a valid entry.</exception>
    public static History Read(IEnumerable<string> lines) => new([.. lines.Select(Parse)]);

    private static Entry Parse(string line)
    {
        try
        {
            return JsonSerializer.Deserialize<Entry>(line, Options)!;
        }
        catch (JsonException error)
        {
            throw new FormatException($"invalid history entry: {line}", error);
        }
    }
}
