namespace Barnabas.Base.Text;

/// <summary>A JAAS login module and its options. Immutable.</summary>
/// <param name="Module">The module's Java class name.</param>
/// <param name="Options">The options by name.</param>
public sealed record JaasEntry(string Module, IReadOnlyDictionary<string, string> Options)
{
    /// <summary>Returns an option's value, or null.</summary>
    public string? Option(string name) => Options.GetValueOrDefault(name);

    /// <summary>Returns only the module name, because the options contain secrets.</summary>
    public override string ToString() => Module;
}

/// <summary>
/// Parses <c>sasl.jaas.config</c> values and JAAS files as Kafka and Java do. Errors never quote the text, because it contains passwords.
/// Stateless.
/// </summary>
public static class JaasText
{
    private static readonly string[] Flags = ["REQUIRED", "REQUISITE", "SUFFICIENT", "OPTIONAL"];

    /// <summary>Parses the single login module of a <c>sasl.jaas.config</c> value.</summary>
    /// <exception cref="FormatException">The value is invalid.</exception>
    public static JaasEntry ReadLine(string text)
    {
        var words = new JaasWords(text);
        if (words.Next() == JaasWords.End)
        {
            throw new FormatException("no login module is specified");
        }

        var entry = ReadEntry(words);
        return words.Next() == JaasWords.End ? entry : throw new FormatException("only one login module is allowed, but more text follows its semicolon");
    }

    /// <summary>Parses a JAAS file into its login modules by section name, such as <c>KafkaServer</c>.</summary>
    /// <exception cref="FormatException">The file is invalid.</exception>
    public static IReadOnlyDictionary<string, IReadOnlyList<JaasEntry>> ReadFile(string text)
    {
        var words = new JaasWords(text);
        var sections = new Dictionary<string, IReadOnlyList<JaasEntry>>(StringComparer.Ordinal);
        while (words.Next() != JaasWords.End)
        {
            var name = words.Word ?? throw new FormatException("a section has no name");
            if (words.Next() != '{')
            {
                throw new FormatException($"expected {{ after the name of {Which()}");
            }

            var entries = new List<JaasEntry>();
            while (words.Next() is var next && next != '}')
            {
                entries.Add(next == JaasWords.IsWord ? ReadEntry(words) : throw new FormatException($"{Which()} is not closed with }};"));
            }

            if (words.Next() != ';')
            {
                throw new FormatException($"expected a semicolon after {Which()}");
            }

            sections[name] = entries;
        }

        return sections;

        string Which() => $"section {sections.Count + 1}";
    }

    // The module name is the current token.
    private static JaasEntry ReadEntry(JaasWords words)
    {
        var module = words.Word ?? "";
        words.Next();
        if (words.Word is not { } flag || !Flags.Contains(flag.ToUpperInvariant()))
        {
            throw new FormatException("expected a control flag, such as required, after the login module");
        }

        var options = new Dictionary<string, string>(StringComparer.Ordinal);
        while (true)
        {
            switch (words.Next())
            {
                case ';':
                    return new JaasEntry(module, options);
                case JaasWords.End:
                    throw new FormatException("the terminating semicolon is missing or inside quotes");
            }

            var key = words.Word ?? "";
            if (words.Next() != '=' || words.Next() == JaasWords.End || words.Word is not { } value)
            {
                throw new FormatException("an option's value is missing or needs quotes: write name=\"value\", and escape \" and \\ with \\");
            }

            options[key] = value;
        }
    }
}
