using System.Text;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Barnabas.Client.JsonSchema;

/// <summary>
/// Decides which properties the records of one writer's schema must have: those that the reader needs and that this schema certainly does
/// not declare. A writer that declares a property may omit it, usually because it is zero. Owned by one call.
/// </summary>
internal sealed class PresenceCheckBuilder
{
    /// <summary>A recursive type and a schema with many branches can form very many combinations. The rest is not checked.</summary>
    private const int MaxChecks = 2000;

    private readonly List<(JsonTypeInfo Type, bool IsSubtype, Shapes Reader, Shapes Writer, PresenceCheck Check)> _checks = [];
    private readonly StringComparer _names;

    private PresenceCheckBuilder(StringComparer names) => _names = names;

    /// <summary>Returns null if no record can lack a property, which is the case for most schemas.</summary>
    /// <param name="type">The reader's type.</param>
    /// <param name="ignoresCase">Whether the reader ignores the case of names.</param>
    /// <param name="reader">The reader's schema, if it was not derived from the type.</param>
    /// <param name="writer">The writer's schema.</param>
    public static PresenceCheck? Build(JsonTypeInfo type, bool ignoresCase, SchemaShape reader, SchemaShape writer)
    {
        // With preserved references, an object may consist of only a reference.
        if (type.Options.ReferenceHandler is { } handler && handler != ReferenceHandler.IgnoreCycles)
        {
            return null;
        }

        var builder = new PresenceCheckBuilder(ignoresCase ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal);
        try
        {
            var root = builder.Get(type, new([reader]), new([writer]));
            for (var i = 0; i < builder._checks.Count; i++)
            {
                var next = builder._checks[i];
                builder.Fill(next.Check, next.Type, next.IsSubtype, next.Reader, next.Writer);
            }

            return builder._checks.Exists(each => each.Check.Required is not []) ? root : null;
        }
        catch (Exception error) when (error is InvalidOperationException or NotSupportedException)
        {
            return null; // The serializer reports unusable metadata for each record.
        }
    }

    private PresenceCheck? Get(JsonTypeInfo? type, Shapes reader, Shapes writer, bool isSubtype = false)
    {
        if (type is null || type.Kind == JsonTypeInfoKind.None || writer.IsPartial)
        {
            return null;
        }

        var known = _checks
            .Find(each => each.Type.Type == type.Type && each.IsSubtype == isSubtype && each.Reader.Is(reader) && each.Writer.Is(writer))
            .Check;
        if (known is null && _checks.Count < MaxChecks)
        {
            _checks.Add((type, isSubtype, reader, writer, known = new(_names)));
        }

        return known;
    }

    private void Fill(PresenceCheck check, JsonTypeInfo type, bool isSubtype, Shapes reader, Shapes writer)
    {
        if (Nullable.GetUnderlyingType(type.Type) is { } underlying)
        {
            type = type.Options.GetTypeInfo(underlying);
        }

        if (type.ElementType is { } element)
        {
            var isArray = type.Kind == JsonTypeInfoKind.Enumerable;
            check.Elements = Get(Resolve(element), reader.GetElements(isArray), writer.GetElements(isArray));
            return;
        }

        foreach (var property in type.Properties.Where(each => ReaderProperties.IsRead(each) && !each.IsExtensionData))
        {
            var (own, written) = (reader.Find(property.Name, _names), writer.Find(property.Name, _names));
            var isRequired = !writer.Declares(written) && ReaderProperties.IsNeeded(type, property, reader.Requires(own));
            var value = property.CustomConverter is null ? Resolve(property.PropertyType) : null;
            check.Properties[property.Name] = (
                isRequired ? check.Required.Count : -1,
                Get(value, new(own.Select(each => each.Shape)), new(written.Select(each => each.Shape)))
            );
            if (isRequired)
            {
                check.Required.Add(property.Name);
            }
        }

        if (!isSubtype && type.PolymorphismOptions is { TypeDiscriminatorPropertyName: var discriminator } hierarchy)
        {
            check.Discriminator = discriminator;
            foreach (var subtype in hierarchy.DerivedTypes.Where(each => each.TypeDiscriminator is not null))
            {
                var name = FormattableString.Invariant($"{subtype.TypeDiscriminator}");
                var (own, written) = (reader.GetSubtype(discriminator, name), writer.GetSubtype(discriminator, name));
                check.Subtypes.Add((Encoding.UTF8.GetBytes(name), Get(Resolve(subtype.DerivedType), own, written, isSubtype: true)));
            }
        }

        JsonTypeInfo? Resolve(Type other) => type.Options.TryGetTypeInfo(other, out var found) ? found : null;
    }

    /// <summary>The parts of a schema that may describe one value, including all references and branches. Immutable.</summary>
    private sealed class Shapes
    {
        private readonly HashSet<SchemaShape> _all = [];

        public Shapes(IEnumerable<SchemaShape?> roots, Predicate<SchemaShape>? applies = null)
        {
            for (Stack<SchemaShape?> pending = new(roots); pending.TryPop(out var shape); )
            {
                if (shape is not null && applies?.Invoke(shape) != false && _all.Add(shape))
                {
                    shape.All.ForEach(pending.Push);
                    shape.Branches.ForEach(pending.Push);
                }
            }
        }

        public bool IsPartial => _all.Any(each => each.IsPartial);

        public bool Is(Shapes other) => _all.SetEquals(other._all);

        public List<SchemaShape.Property> Find(string name, StringComparer names) =>
            [.. _all.SelectMany(each => each.Properties).Where(each => names.Equals(each.Name, name))];

        /// <summary>A property that only some branches require says nothing about the records of the other branches.</summary>
        public bool Declares(List<SchemaShape.Property> found) => found.Exists(each => !each.IsRequired) || IsInEveryBranch(found);

        public bool Requires(List<SchemaShape.Property> found) =>
            !found.Exists(each => each.Shape.HasDefault) && IsInEveryBranch(found.FindAll(each => each.IsRequired));

        public Shapes GetElements(bool isArray) =>
            new(_all.SelectMany(each => isArray ? [each.Items] : each.Properties.Select(p => p.Shape).Append(each.Additional)));

        public Shapes GetSubtype(string discriminator, string name) =>
            new(_all, each => each.FindProperty(discriminator)?.Shape.Values?.Any(value => value.Value.ToString() == name) != false);

        private bool IsInEveryBranch(List<SchemaShape.Property> found) =>
            found is not []
            && _all.SelectMany(each => each.Branches)
                .Where(branch => _all.Contains(branch) && branch.Types.HasFlag(JsonTypes.Object))
                .All(branch => new Shapes([branch])._all.Any(each => each.Properties.Exists(found.Contains)));
    }
}
