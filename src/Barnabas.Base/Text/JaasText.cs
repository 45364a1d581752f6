namespace Barnabas.Base.Text;

/// <summary>A login module with its options, as JAAS has them. Immutable.</summary>
/// <param name="Module">Its class in Java.</param>
/// <param name="Options">By name.</param>
public sealed record JaasEntry(string Module, IReadOnlyDictionary<string, string> Options)
{
    /// <summary>An option, or null.</summary>
    public string? Option(string name) => Options.GetValueOrDefault(name);

    /// <summary>The module alone: the options are secrets.</summary>
    public override string ToString() => Module;
}

/// <summary>
/// Reads JAAS configurations as Kafka and Java do: the value of <c>sasl.jaas.config</c>, and whole files. Stateless. No error shows any of the text,
/// which has passwords in it.
/// </summary>
public static class JaasText
{
    private static readonly string[] Flags = ["REQUIRED", "REQUISITE", "SUFFICIENT", "OPTIONAL"];

    /// <summary>The one module of a <c>sasl.jaas.config</c>.</summary>
    /// <exception cref="FormatException">It is none.</exception>
    public static JaasEntry ReadLine(string text)
    {
        var words = new JaasWords(text);
        if (words.Next() == JaasWords.End)
        {
            throw new FormatException("it names no login module");
        }

        var entry = ReadEntry(words);
        return words.Next() == JaasWords.End ? entry : throw new FormatException("behind its semicolon there is more, where one login module may stand");
    }

    /// <summary>The modules of a file by the names before their braces, such as <c>KafkaServer</c>.</summary>
    /// <exception cref="FormatException">It is none.</exception>
    public static IReadOnlyDictionary<string, IReadOnlyList<JaasEntry>> ReadFile(string text)
    {
        var words = new JaasWords(text);
        var sections = new Dictionary<string, IReadOnlyList<JaasEntry>>(StringComparer.Ordinal);
        while (words.Next() != JaasWords.End)
        {
            var name = words.Word ?? throw new FormatException("a section has no name");
            if (words.Next() != '{')
            {
                throw new FormatException($"there is no {{ behind the name of {Which()}");
            }

            var entries = new List<JaasEntry>();
            while (words.Next() is var next && next != '}')
            {
                entries.Add(next == JaasWords.IsWord ? ReadEntry(words) : throw new FormatException($"{Which()} is not closed with }};"));
            }

            if (words.Next() != ';')
            {
                throw new FormatException($"there is no semicolon behind {Which()}");
            }

            sections[name] = entries;
        }

        return sections;

        string Which() => $"section {sections.Count + 1}";
    }

    // The module's name has been read.
    private static JaasEntry ReadEntry(JaasWords words)
    {
        var module = words.Word ?? "";
        words.Next();
        if (words.Word is not { } flag || !Flags.Contains(flag.ToUpperInvariant()))
        {
            throw new FormatException("behind the login module there has to be the word required");
        }

        var options = new Dictionary<string, string>(StringComparer.Ordinal);
        while (true)
        {
            switch (words.Next())
            {
                case ';':
                    return new JaasEntry(module, options);
                case JaasWords.End:
                    throw new FormatException("it does not end with a semicolon, or one without quotes is missing");
            }

            var key = words.Word ?? "";
            if (words.Next() != '=' || words.Next() == JaasWords.End || words.Word is not { } value)
            {
                throw new FormatException("an option has no value, or one that needs quotes: name=\"value\", with \\ before \" and \\");
            }

            options[key] = value;
        }
    }
}
