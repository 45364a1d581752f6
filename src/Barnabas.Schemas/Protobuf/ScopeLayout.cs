namespace Barnabas.Schemas.Protobuf;

/// <summary>
/// Orders the fields and messages of a scope for printing. A map or a group declares a message where its field is, and that message has a
/// message index, so the fields and messages must interleave. The parsing thread owns it.
/// </summary>
internal sealed class ScopeLayout
{
    private readonly Dictionary<ProtoNode, ProtoField> _owners = [];
    private readonly bool _keepsEntries;

    public ScopeLayout(ProtoScope scope, bool normalize, bool isCompact)
    {
        var fields = (scope as ProtoMessage)?.Fields ?? [];
        _keepsEntries = !isCompact && HasCountedEntry(scope);
        foreach (var field in fields.Concat(scope.Extensions).Where(field => field.Kind == FieldKind.Group || UsesMapSyntax(field)))
        {
            field.Require(_owners.TryAdd(field.Type!, field), "another field uses the same map entry or group");
        }

        // A block is a field, an extension, or all fields of a oneof.
        var blocks = fields.Concat(scope.Extensions).GroupBy(GetBlockKey).Select(block => Order(block, normalize)).ToList();
        var sorted = normalize
            ? blocks.OrderBy(block => block[0].Extendee?.FullName, StringComparer.Ordinal).ThenBy(block => block[0].Number).ToList()
            : blocks;
        var declaring = blocks.Where(block => block.Exists(DeclaresType)).ToDictionary(block => GetBlockKey(block[0]));

        // Each other block stays after the declaring block that precedes it. Those before the first one have the scope as their key.
        ProtoNode lastField = scope;
        ProtoNode lastExtension = scope;
        var followers = sorted.ToLookup(block =>
        {
            ref var previous = ref block[0].Extendee is null ? ref lastField : ref lastExtension;
            return previous = declaring.ContainsKey(GetBlockKey(block[0])) ? GetBlockKey(block[0]) : previous;
        });
        AddBlocks(followers[scope]);
        for (var index = 0; index < scope.Messages.Count; )
        {
            if (!_owners.TryGetValue(scope.Messages[index], out var owner))
            {
                Items.Add((scope.Messages[index++], []));
                continue;
            }

            AddBlocks(followers[GetBlockKey(owner)]);
            foreach (var field in declaring[GetBlockKey(owner)].Where(DeclaresType))
            {
                field.Require(
                    field.Type == scope.Messages[index++],
                    "the groups of a oneof must be adjacent and in the order of their fields"
                );
            }
        }
    }

    /// <summary>The messages and the blocks of fields.</summary>
    public List<(ProtoMessage? Message, List<ProtoField> Fields)> Items { get; } = [];

    /// <summary>
    /// Returns whether the input declared a map entry before another message. Its serializer has counted that entry in the message indexes,
    /// but Java's deserializer does not count a field in the map syntax.
    /// </summary>
    public static bool HasCountedEntry(ProtoScope scope) =>
        scope.Messages.SkipWhile(each => each is not { IsMapEntry: true, IsImplicit: false }).Any(each => !each.IsMapEntry);

    public bool UsesMapSyntax(ProtoField field) => IsMap(field) && (!_keepsEntries || field.Type is ProtoMessage { IsImplicit: true });

    /// <summary>Returns whether the map syntax says everything about a field's entry type.</summary>
    private static bool IsMap(ProtoField field) =>
        field
            is {
                Kind: FieldKind.Message,
                Extendee: null,
                Type: ProtoMessage { IsMapEntry: true, Options.Count: 1, Members.Count: 2 } entry
            }
        && entry is { UndefinedOptions: [], ExtensionRanges: [], Reserved: { Names: [], Ranges: [] } }
        && entry.Parent == field.Parent
        && entry.Name == ProtoNames.GetMapEntryName(field.Name)
        && entry.Fields.All(member => IsImplied(member, field));

    private static bool IsImplied(ProtoField member, ProtoField map) =>
        member.Label == (map.File.Syntax == ProtoSyntax.Proto2 ? FieldLabel.Optional : FieldLabel.None)
        && member is { Default: null, CustomJsonName: null, UndefinedOptions: [] }
        && member.Options.Count == (map.Features is null ? 0 : 1)
        && (map.Features is null || member.EncodedOptions.Length <= map.EncodedOptions.Length)
        && member.Options.All(option =>
            OptionPrinter.Format(option) == OptionPrinter.Format(ProtoNode.FindOption(map.Options, "features")!)
        );

    private static ProtoNode GetBlockKey(ProtoField field) => field.Oneof ?? (ProtoNode)field;

    private bool DeclaresType(ProtoField field) => field.Type is not null && _owners.GetValueOrDefault(field.Type) == field;

    private List<ProtoField> Order(IEnumerable<ProtoField> block, bool normalize) =>
        [.. normalize ? block.OrderBy(field => DeclaresType(field) ? int.MaxValue : field.Number) : block];

    private void AddBlocks(IEnumerable<List<ProtoField>> blocks) => Items.AddRange(blocks.Select(block => ((ProtoMessage?)null, block)));
}
