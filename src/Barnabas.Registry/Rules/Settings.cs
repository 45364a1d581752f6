using System.Text.Json;
using Barnabas.Cluster.Schemas;

namespace Barnabas.Registry.Rules;

/// <summary>Reads and changes compatibility levels and modes. A null subject selects the global setting. Stateless.</summary>
internal static class Settings
{
    public const string ReadWrite = "READWRITE",
        ReadOnly = "READONLY",
        Import = "IMPORT";

    public const string DefaultLevel = "BACKWARD";

    /// <summary>The fields of the stored values.</summary>
    public const string LevelField = "compatibilityLevel",
        NormalizeField = "normalize",
        ValidateField = "validateNewSchemas",
        ModeField = "mode";

    private const string ReadOnlyOverride = "READONLY_OVERRIDE";

    private static readonly string[] Modes = [ReadWrite, ReadOnly, ReadOnlyOverride, Import];

    /// <summary>The settings that are true or false.</summary>
    public static IReadOnlyList<string> Flags { get; } = [NormalizeField, ValidateField];

    public static string GetLevel(this SchemaState state, string? subject) =>
        Inherit(state, new(SchemaKey.Config, subject), value => value.FindString(LevelField)) ?? DefaultLevel;

    /// <summary>Returns null if the flag is not set, or if another registry has stored a value of another type.</summary>
    public static bool? FindFlag(this SchemaState state, string? subject, string name) =>
        Inherit<bool?>(state, new(SchemaKey.Config, subject), value =>
            value.TryGetProperty(name, out var flag) && flag.ValueKind is JsonValueKind.True or JsonValueKind.False
                ? flag.GetBoolean()
                : null
        );

    public static string GetMode(this SchemaState state, string? subject) =>
        state.GetStoredMode(state.GetStoredMode(null) == ReadOnlyOverride ? null : subject);

    /// <summary>Returns the mode without the effect of a global READONLY_OVERRIDE.</summary>
    public static string GetStoredMode(this SchemaState state, string? subject) =>
        Inherit(state, new(SchemaKey.Mode, subject), value => value.FindString(ModeField)) ?? ReadWrite;

    public static string ParseLevel(string? text) => Parse(text, SchemaSetting.Levels, RegistryError.InvalidLevel, "compatibility level");

    public static string ParseMode(string? text) => Parse(text, Modes, RegistryError.InvalidMode, "mode");

    public static void RequireWritable(this SchemaState state, string? subject)
    {
        if (state.GetMode(subject) is not (ReadWrite or Import) and var mode)
        {
            throw new RegistryException(
                RegistryError.NotPermitted,
                $"{Describe(subject)} has the mode {mode}. Set the mode {ReadWrite} first."
            );
        }
    }

    /// <summary>Replaces some fields of a setting.</summary>
    public static void Update(RegistryChange change, SchemaKey key, Action<Utf8JsonWriter> writeFields)
    {
        if (key.Subject is not null && change.State.FindSetting(key) is null)
        {
            change.RequireSpace();
        }

        var before = change.State.FindSetting(key) ?? [.. "{}"u8];
        if (SchemaJson.Merge(before, SchemaJson.WriteObject(writeFields)) is var after && !after.SequenceEqual(before))
        {
            change.Add(new(key.ToBytes(), after));
        }
    }

    public static void SetMode(RegistryChange change, string? subject, string mode, bool isForced)
    {
        var versions = subject is null ? change.State.Versions : change.State.ListVersions(subject, includesDeleted: false);
        if (mode == Import && !isForced && change.State.GetMode(subject) != Import && versions.Any(each => !each.IsDeleted))
        {
            throw new RegistryException(
                RegistryError.NotPermitted,
                $"{Describe(subject)} already has schemas. Add force=true to import more."
            );
        }

        Update(change, new(SchemaKey.Mode, subject), json => json.WriteString(ModeField, mode));
    }

    private static string Describe(string? subject) => subject is null ? "The registry" : $"The subject '{subject}'";

    private static string Parse(string? text, IReadOnlyList<string> values, RegistryError error, string noun) =>
        values.FirstOrDefault(value => value.Equals(text, StringComparison.OrdinalIgnoreCase))
        ?? throw new RegistryException(error, $"'{text}' is not a {noun}. Use one of {string.Join(", ", values)}.");

    private static T? Inherit<T>(SchemaState state, SchemaKey key, Func<JsonElement, T?> read)
    {
        return Find(key) ?? Find(key with { Subject = null });

        T? Find(SchemaKey each) => state.FindSetting(each) is { } bytes ? SchemaJson.Read(bytes, read) : default;
    }
}
