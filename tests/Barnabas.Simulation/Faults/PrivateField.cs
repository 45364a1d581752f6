using System.Reflection;

namespace Barnabas.Simulation.Faults;

/// <summary>Accesses the only private field of a given type, so that renaming the field does not break the simulator. Stateless.</summary>
internal static class PrivateField<TOwner, TField>
{
    private static readonly FieldInfo Field = typeof(TOwner)
        .GetFields(BindingFlags.Instance | BindingFlags.NonPublic)
        .Single(field => field.FieldType == typeof(TField));

    public static TField Get(TOwner owner) => (TField)Field.GetValue(owner)!;

    public static void Set(TOwner owner, TField value) => Field.SetValue(owner, value);
}
