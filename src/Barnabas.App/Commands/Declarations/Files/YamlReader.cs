using System.Text;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Barnabas.App.Commands.Declarations.Files;

/// <summary>Builds a tree of bounded size and depth from the events of YamlDotNet's parser. Owned by one call.</summary>
internal sealed class YamlReader
{
    /// <summary>The limit on the characters of a document, also after its aliases are expanded.</summary>
    public const int MaxLength = 16 << 20;

    private const int MaxDepth = 16,
        MaxNodes = 1_000_000;

    private readonly Scanner _scanner;
    private readonly Parser _parser;
    private readonly Dictionary<AnchorName, (YamlNode Node, int Nodes, int Length)> _anchors = [];
    private int _nodes,
        _length;

    private YamlReader(TextReader text)
    {
        _scanner = new Scanner(text);
        _parser = new Parser(_scanner);
    }

    /// <summary>Returns the only document of a text.</summary>
    /// <exception cref="DeclarationException">The text is invalid, empty or too large.</exception>
    public static YamlNode Read(string text)
    {
        using var input = new StringReader(text);
        var reader = new YamlReader(input);
        try
        {
            return reader.ReadDocument();
        }
        catch (YamlException) when (text.ElementAtOrDefault((int)reader._scanner.CurrentPosition.Index) == '\t')
        {
            // The exception has the position of an earlier token.
            throw new DeclarationException((int)reader._scanner.CurrentPosition.Line, "invalid YAML: use spaces instead of tabs");
        }
        catch (YamlException exception)
        {
            throw new DeclarationException((int)exception.Start.Line, $"invalid YAML: {exception.Message}");
        }
        catch (Exception exception) when (exception is InvalidOperationException or ArgumentException)
        {
            // The scanner reports some unclosed brackets and invalid escapes in this way.
            var line = reader._parser.Current?.End.Line ?? reader._scanner.CurrentPosition.Line;
            throw new DeclarationException((int)line, "invalid YAML: check the brackets and quotes from this line on");
        }
    }

    private YamlNode ReadDocument()
    {
        YamlNode? root = null;
        _parser.Consume<StreamStart>();
        while (_parser.TryConsume<DocumentStart>(out _))
        {
            if (ReadNode("the file", 0) is { IsNull: false } document)
            {
                root = root is null ? document : throw document.Fail("a second YAML document begins here; merge it with the first");
            }

            _parser.Consume<DocumentEnd>();
        }

        _parser.Consume<StreamEnd>();
        return root ?? throw new DeclarationException(1, "the file is empty, apart from comments");
    }

    private YamlNode ReadNode(string label, int depth)
    {
        if (_parser.TryConsume<AnchorAlias>(out var alias))
        {
            var line = (int)alias.Start.Line;
            if (!_anchors.TryGetValue(alias.Value, out var anchor))
            {
                throw new DeclarationException(line, $"{label} is an alias without an earlier anchor; quote a value that begins with *");
            }

            Count(line, anchor.Nodes, anchor.Length);
            return anchor.Node with { Line = line, Label = label };
        }

        var start = _parser.Consume<NodeEvent>();
        var node = new YamlNode((int)start.Start.Line, label);
        var (nodes, length) = (_nodes, _length);
        Count(node.Line, 1, (start as Scalar)?.Value.Length ?? 0);
        node = start switch
        {
            _ when depth > MaxDepth => throw node.Fail($"the file is nested more than {MaxDepth} levels deep"),
            { Tag.IsEmpty: false } => throw node.Fail("YAML tags are not supported; quote a value that begins with !"),
            Scalar { Style: ScalarStyle.Plain, Value: "" or "~" or "null" or "Null" or "NULL" } => node,
            Scalar scalar => Encoding.UTF8.GetByteCount(scalar.Value) <= short.MaxValue
                ? node with
                {
                    Scalar = scalar.Value,
                }
                : throw node.Fail($"{label} is longer than {short.MaxValue} bytes"),
            SequenceStart => node with { Items = ReadItems($"an entry of {label}", depth + 1) },
            _ => node with { Fields = ReadFields(depth + 1) },
        };
        if (!start.Anchor.IsEmpty)
        {
            _anchors[start.Anchor] = (node, _nodes - nodes, _length - length);
        }

        return node;
    }

    private List<YamlNode> ReadItems(string label, int depth)
    {
        List<YamlNode> items = [];
        while (!_parser.TryConsume<SequenceEnd>(out _))
        {
            items.Add(ReadNode(label, depth));
        }

        return items;
    }

    private OrderedDictionary<string, YamlNode> ReadFields(int depth)
    {
        OrderedDictionary<string, YamlNode> fields = [];
        while (!_parser.TryConsume<MappingEnd>(out _))
        {
            var key = ReadNode("a key", depth);
            var name = key.GetName();
            if (!fields.TryAdd(name, ReadNode(name, depth) with { Line = key.Line }))
            {
                throw key.Fail($"the key '{name}' is already on line {fields[name].Line}");
            }
        }

        if (fields.Remove("<<", out var merged))
        {
            foreach (var (name, value) in merged.GetOneOrMore().SelectMany(mapping => mapping.GetFields()))
            {
                fields.TryAdd(name, value);
            }
        }

        return fields;
    }

    private void Count(int line, int nodes, int length)
    {
        _nodes += nodes;
        _length += length;
        if (_nodes > MaxNodes || _length > MaxLength)
        {
            throw new DeclarationException(line, $"with its aliases expanded, the file exceeds {MaxNodes} values or {MaxLength >> 20} MiB");
        }
    }
}
