using Barnabas.Messages.Schemas;

namespace Barnabas.Messages.Generator;

/// <summary>Emits the class of one message, with nested classes for its structs.</summary>
internal sealed class MessageEmitter
{
    private readonly CodeWriter _code;
    private readonly MessageSchema _message;

    private MessageEmitter(CodeWriter code, MessageSchema message)
    {
        _code = code;
        _message = message;
    }

    /// <summary>
    /// Emits the class of <paramref name="message"/>. <paramref name="doc"/> is the comment at the top of its schema file.
    /// </summary>
    public static void Emit(CodeWriter code, MessageSchema message, string doc) => new MessageEmitter(code, message).EmitMessage(doc);

    private void EmitMessage(string doc)
    {
        var name = _message.Name;
        _code.Doc(_message.Body.Doc.Length > 0 ? _message.Body.Doc : doc);
        _code.Open($"public sealed class {name} : IMessage<{name}>");
        _code.Summary("The lowest supported version.").Line($"public const short LowestVersion = {_message.Versions.Lowest};").Line();
        _code.Summary("The highest supported version.").Line($"public const short HighestVersion = {_message.Versions.Highest};").Line();
        if (_message.Key >= 0)
        {
            var number =
                _message.Side == MessageSide.Other
                    ? "public const short RecordType = " + _message.Key
                    : $"public const ApiKey Api = ApiKey.{name.Substring(0, name.Length - _message.Side.ToString().Length)}";
            _code.Line("/// <summary>The numeric identifier of this message type.</summary>").Line(number + ";").Line();
        }

        _code.Line("private static MessageSchema? _schema;").Line();
        EmitMembers(_message.Body);
        _code.Line("/// <inheritdoc/>").Line("public static MessageSchema Schema => _schema ??= MessageSchema.Parse(SchemaText);").Line();
        _code.Line("/// <inheritdoc/>").Line("MessageSchema IMessage.Schema => Schema;").Line();
        _code.Line($"private const string SchemaText = \"{Names.Escape(Generator.SchemaText.Format(_message))}\";").Line();
        EmitCodec(_message.Body, isMessage: true);
        foreach (var declared in _message.Structs)
        {
            _code.Line().Doc(declared.Doc);
            _code.Open($"public sealed class {declared.Name} : IStruct<{declared.Name}>");
            EmitMembers(declared);
            EmitCodec(declared, isMessage: false);
            _code.Close();
        }

        _code.Close();
    }

    private void EmitMembers(StructSchema owner)
    {
        foreach (var field in owner.Fields)
        {
            var type = Names.Type(field);
            var property = Names.Property(field);
            if (Names.IsLazy(field))
            {
                _code.Line($"private {type}? {Names.Backing(field)};").Doc(field.Doc);
                var backing = Names.Backing(field);
                _code.Line($"public {type} {property} {{ get => {backing} ??= new(); set => {backing} = value; }}");
            }
            else
            {
                _code.Doc(field.Doc);
                _code.Line($"public {type} {property} {{ get; set; }}{GetInitializer(field)}");
            }

            _code.Line();
        }

        if (!_message.Flexible.IsEmpty)
        {
            _code.Summary("The tagged fields that are not in the schema, in ascending tag order, or null.");
            _code.Line("public List<UnknownTag>? UnknownTags { get; set; }").Line();
        }
    }

    private void EmitCodec(StructSchema owner, bool isMessage)
    {
        ReadEmitter.Emit(_code, _message, owner, isMessage);
        _code.Line();
        WriteEmitter.Emit(_code, _message, owner, isMessage);
        if (!isMessage && NeedsDefaultCheck(owner))
        {
            _code.Line();
            var parts = owner.Fields.Select(field => $"!({WriteEmitter.GetIsSetExpression(field)})").ToList();
            parts.AddRange(_message.Flexible.IsEmpty ? new string[0] : new[] { "UnknownTags is null" });
            _code.Line("internal bool IsDefault() =>");
            _code.Line("    " + string.Join(" && ", parts) + ";");
        }
    }

    private bool NeedsDefaultCheck(StructSchema owner) =>
        _message
            .Structs.Append(_message.Body)
            .SelectMany(other => other.Fields)
            .Any(field => field.Struct == owner && !field.IsArray && !field.DefaultsToNull);

    private static string GetInitializer(FieldSchema field)
    {
        if (field.DefaultsToNull)
        {
            return "";
        }

        if (field.IsArray || field.Kind is FieldKind.Bytes)
        {
            return " = [];";
        }

        var value = Names.Default(field);
        return field.Kind == FieldKind.Struct ? " = new();"
            : value.Length == 0 ? ""
            : $" = {value};";
    }
}
