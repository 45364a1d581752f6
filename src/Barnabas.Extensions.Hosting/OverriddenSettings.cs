using System.Diagnostics.CodeAnalysis;
using Barnabas.Client;
using Barnabas.Client.SchemaRegistry;

namespace Barnabas.Extensions.Hosting;

/// <summary>A setting with its key in the configuration, and the name by which it is applied. Immutable.</summary>
internal sealed record NamedSetting(string Key, string Name, string Value, bool IsOwn = true);

/// <summary>
/// Finds the settings that lose to another form of the same setting, as an environment variable can lose to a file. It compares their
/// effects, because the names do not show that <c>sasl.username</c> and <c>Security:Username</c> are the same. Stateless.
/// </summary>
internal static class OverriddenSettings
{
    /// <summary>Returns the warning about a setting. It omits the values, which may be secrets.</summary>
    public static string Describe(string loser, string winner) =>
        $"the setting {winner} overrides an option that {loser} sets. If both are meant for that option, use the same name in all sources "
        + "of configuration";

    /// <summary>Returns a warning for each setting that a later one of its section overrides.</summary>
    /// <param name="settings">The settings, in the order in which they are applied.</param>
    /// <param name="scratch">New options, which are modified.</param>
    /// <param name="apply">Applies a setting.</param>
    public static IEnumerable<string> Find<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] TOptions>(
        List<NamedSetting> settings,
        TOptions scratch,
        Action<TOptions, NamedSetting> apply
    )
        where TOptions : class
    {
        // Once all settings are applied, only a loser changes an option, and its winner then changes that option back.
        settings.ForEach(setting => apply(scratch, setting));
        var before = ReadAll(scratch);
        var changedBy = new NamedSetting?[before.Length];
        HashSet<string> warnings = [];
        foreach (var setting in settings)
        {
            apply(scratch, setting);
            var after = ReadAll(scratch);
            foreach (var index in Enumerable.Range(0, after.Length).Where(index => !Equals(before[index], after[index])))
            {
                if (changedBy[index] is { } loser && loser.IsOwn == setting.IsOwn)
                {
                    warnings.Add(Describe(loser.Key, setting.Key));
                }

                changedBy[index] = setting;
            }

            before = after;
        }

        return warnings;
    }

    private static object?[] ReadAll<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] TOptions>(
        TOptions options
    ) =>
        options switch
        {
            ClientOptions client => [.. Read(options), .. Read(client.Security), .. Read(client.Security.OAuth)],
            SchemaRegistryOptions registry => [.. Read(options), .. Read(registry.OAuth)],
            _ => [.. Read(options)],
        };

    private static IEnumerable<object?> Read<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] T>(T target) =>
        from property in typeof(T).GetProperties()
        where property.SetMethod is { IsPublic: true }
        let value = property.GetValue(target)
        select value switch
        {
            IEnumerable<GroupAssignor> assignors => string.Join(',', assignors),
            string or ValueType => value,
            _ => null,
        };
}
