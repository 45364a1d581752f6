using System.Text.Json;
using Barnabas.Cluster.Schemas;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Registry.Rules;

namespace Barnabas.Registry.Http;

/// <summary>Serves <c>/config</c> and <c>/mode</c>, for a subject or, if its name is null, globally. Owned by its request.</summary>
internal sealed class SettingRoutes(SchemaStore store, RegistryRequest request, string type, string? name)
{
    private const string RequestedLevelField = "compatibility";

    public async Task<Reply> GetAsync()
    {
        var key = new SchemaKey(type, name is null ? null : request.Authorize(AclOperationCode.Describe, name));
        var state = await store.ReadAsync();
        if (name is null || request.HasFlag("defaultToGlobal"))
        {
            return type == SchemaKey.Mode
                ? DescribeMode(store.Mirror is null ? state.GetMode(key.Subject) : Settings.ReadOnly)
                : Describe(state, key);
        }

        var stored = state.FindSetting(key)
            ?? throw CreateMissingError(type == SchemaKey.Mode ? RegistryError.ModeNotFound : RegistryError.LevelNotFound);
        return request.RejectsNewFields ? Describe(state, key) : Reply.FromBytes(stored);
    }

    public Task<Reply> PutAsync()
    {
        var key = AuthorizeChange();
        if (type == SchemaKey.Mode)
        {
            var mode = Settings.ParseMode(request.ReadBody(RegistryError.InvalidMode, body => body.FindString(Settings.ModeField)));
            return store.WriteAsync(change =>
            {
                Settings.SetMode(change, key.Subject, mode, request.HasFlag("force"));
                if (name is null && request.GetNumber("skipIdsAfter") is >= 0 and var id)
                {
                    change.ReserveIds(id);
                }

                return DescribeMode(mode);
            });
        }

        var (level, flags) = request.ReadBody(RegistryError.InvalidLevel, ReadConfig);
        return store.WriteAsync(change =>
        {
            change.State.RequireWritable(key.Subject);
            Settings.Update(change, key, json => Write(json, Settings.LevelField));
            return Reply.FromFields(json => Write(json, RequestedLevelField));
        });

        void Write(Utf8JsonWriter json, string levelField)
        {
            if (level is not null)
            {
                json.WriteString(levelField, level);
            }

            WriteFlags(json, flag => flags[flag]);
        }
    }

    /// <summary>Returns the deleted setting.</summary>
    public Task<Reply> DeleteAsync()
    {
        var key = AuthorizeChange();
        return store.WriteAsync(change =>
        {
            if (type == SchemaKey.Config)
            {
                change.State.RequireWritable(key.Subject);
            }

            if (change.State.FindSetting(key) is not null)
            {
                change.Remove(key);
            }
            else if (name is not null)
            {
                throw CreateMissingError(RegistryError.SubjectNotFound);
            }

            return Describe(change.State, key);
        });
    }

    private static void WriteFlags(Utf8JsonWriter json, Func<string, bool?> find)
    {
        foreach (var flag in Settings.Flags)
        {
            if (find(flag) is { } value)
            {
                json.WriteBoolean(flag, value);
            }
        }
    }

    // Generated clients send the zero values of the settings that their user has not set.
    private static bool IsUnset(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.String => value.ValueEquals(""),
            JsonValueKind.Array => value.GetArrayLength() == 0,
            JsonValueKind.Object => value.EnumerateObject().All(field => IsUnset(field.Value)),
            var kind => kind is JsonValueKind.Null or JsonValueKind.False,
        };

    private static (string? Level, Dictionary<string, bool?> Flags) ReadConfig(JsonElement body)
    {
        var flags = Settings.Flags.ToDictionary(flag => flag, flag => body.FindBoolean(flag));
        foreach (var field in body.EnumerateObject())
        {
            if (field.Name != RequestedLevelField && !flags.ContainsKey(field.Name) && !IsUnset(field.Value))
            {
                throw new RegistryException(
                    RegistryError.UnsupportedSetting,
                    $"The setting '{field.Name}' is not supported. Use one of {RequestedLevelField}, {string.Join(", ", flags.Keys)}."
                );
            }
        }

        var level = body.FindString(RequestedLevelField);
        return (level is null or "" ? null : Settings.ParseLevel(level), flags);
    }

    private static Reply DescribeMode(string mode) => Reply.FromFields(json => json.WriteString(Settings.ModeField, mode));

    private Reply Describe(SchemaState state, SchemaKey key) =>
        key.Type == SchemaKey.Mode
            ? DescribeMode(state.GetStoredMode(key.Subject))
            : Reply.FromFields(json =>
            {
                json.WriteString(Settings.LevelField, state.GetLevel(key.Subject));
                WriteFlags(json, flag => request.RejectsNewFields ? null : state.FindFlag(key.Subject, flag));
            });

    private RegistryException CreateMissingError(RegistryError error) => new(error, $"The subject '{name}' uses the global setting.");

    private SchemaKey AuthorizeChange()
    {
        if (name is null)
        {
            request.Permissions.Require(AclOperationCode.Alter, null);
        }

        return new(type, name is null ? null : request.Authorize(AclOperationCode.Alter, name));
    }
}
