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
public static class JaasParser
{
    private static readonly string[] Flags = ["REQUIRED", "REQUISITE", "SUFFICIENT", "OPTIONAL"];

    /// <summary>Parses the single login module of a <c>sasl.jaas.config</c> value.</summary>
    /// <exception cref="FormatException">The value is invalid.</exception>
    public static JaasEntry ReadLine(string text)
    {
        var tokens = new JaasTokenizer(text);
        if (tokens.Next() == JaasTokenizer.End)
        {
            throw new FormatException("no login module is specified");
        }

        var entry = ReadEntry(tokens);
        return tokens.Next() == JaasTokenizer.End
            ? entry
            : throw new FormatException("only one login module is allowed, but more text follows its semicolon");
    }

    /// <summary>Parses a JAAS file into its login modules by section name, such as <c>KafkaServer</c>.</summary>
    /// <exception cref="FormatException">The file is invalid.</exception>
    public static IReadOnlyDictionary<string, IReadOnlyList<JaasEntry>> ReadFile(string text)
    {
        var tokens = new JaasTokenizer(text);
        var sections = new Dictionary<string, IReadOnlyList<JaasEntry>>(StringComparer.Ordinal);
        while (tokens.Next() != JaasTokenizer.End)
        {
            var name = tokens.Word ?? throw new FormatException("a section has no name");
            if (tokens.Next() != '{')
            {
                throw new FormatException($"expected {{ after the name of {DescribeSection()}");
            }

            var entries = new List<JaasEntry>();
            while (tokens.Next() is var next && next != '}')
            {
                entries.Add(
                    next == JaasTokenizer.WordToken
                        ? ReadEntry(tokens)
                        : throw new FormatException($"{DescribeSection()} is not closed with }};")
                );
            }

            if (tokens.Next() != ';')
            {
                throw new FormatException($"expected a semicolon after {DescribeSection()}");
            }

            sections[name] = entries;
        }

        return sections;

        string DescribeSection() => $"section {sections.Count + 1}";
    }

    // The tokenizer must be positioned at the module name.
    private static JaasEntry ReadEntry(JaasTokenizer tokens)
    {
        var module = tokens.Word ?? "";
        tokens.Next();
        if (tokens.Word is not { } flag || !Flags.Contains(flag.ToUpperInvariant()))
        {
            throw new FormatException("expected a control flag, such as required, after the login module");
        }

        var options = new Dictionary<string, string>(StringComparer.Ordinal);
        while (true)
        {
            switch (tokens.Next())
            {
                case ';':
                    return new JaasEntry(module, options);
                case JaasTokenizer.End:
                    throw new FormatException("the terminating semicolon is missing or inside quotes");
            }

            var key = tokens.Word ?? "";
            if (tokens.Next() != '=' || tokens.Next() == JaasTokenizer.End || tokens.Word is not { } value)
            {
                throw new FormatException(
                    "an option's value is missing or needs quotes: write name=\"value\", and escape \" and \\ with \\"
                );
            }

            options[key] = value;
        }
    }
}
