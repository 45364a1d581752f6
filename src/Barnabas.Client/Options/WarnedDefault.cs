namespace Barnabas.Client.Options;

/// <summary>
/// The value of a setting whose default causes a warning. For a property that the configuration lacks, <c>ConfigurationBinder</c> assigns
/// the result of the getter, which must not count as a choice. A mistake here only adds a warning. Owned by its options.
/// </summary>
internal struct WarnedDefault<T>(T initial)
    where T : struct, Enum
{
    private T _value = initial;
    private bool _wasRead;

    /// <summary>The value for the options' own use. Reading it has no effect.</summary>
    public readonly T Current => _value;

    /// <summary>The value for the public property.</summary>
    public T Value
    {
        get
        {
            _wasRead = true;
            return _value;
        }
        set
        {
            IsChosen |= !_wasRead || !value.Equals(_value);
            (_value, _wasRead) = (value, false);
        }
    }

    public bool IsChosen { get; private set; }

    public override readonly string ToString() => IsChosen ? $"{_value}" : $"{_value} (default)";
}
