using System.Buffers;
using System.Text;
using System.Text.RegularExpressions;
using Barnabas.Client.Reading;

namespace Barnabas.Operations.RecordSearch.Filters;

/// <summary>A part of a filter expression. Immutable.</summary>
internal abstract record FilterNode
{
    /// <summary>The key that a record must have for this node to be true, or null.</summary>
    public virtual byte[]? RequiredKey => null;

    /// <summary>Whether the node is true or false, so that it can be a whole filter.</summary>
    public virtual bool IsCondition => true;

    public abstract FilterValue Evaluate(scoped in RecordView record);

    public sealed record Literal(ValueKind Kind, byte[] Bytes) : FilterNode
    {
        public override bool IsCondition => Kind is ValueKind.True or ValueKind.False;

        public override FilterValue Evaluate(scoped in RecordView record) => new(Kind, Bytes);
    }

    /// <summary>One of <c>key</c>, <c>value</c>, <c>partition</c>, <c>offset</c> and <c>timestamp</c>, identified by its initial.</summary>
    public sealed record Field(char Initial) : FilterNode
    {
        public override bool IsCondition => false;

        public override FilterValue Evaluate(scoped in RecordView record) =>
            Initial switch
            {
                'k' => FilterValue.From(record.Key),
                'v' => FilterValue.From(record.Value),
                'p' => FilterValue.From(record.Partition),
                'o' => FilterValue.From(record.Offset),
                _ => FilterValue.From(record.TimestampMs),
            };
    }

    /// <summary>The last header with a name.</summary>
    public sealed record Header(byte[] Name) : FilterNode
    {
        public override bool IsCondition => false;

        public override FilterValue Evaluate(scoped in RecordView record)
        {
            FilterValue last = default;
            var headers = record.Headers;
            while (headers.TryRead(out var name, out var value))
            {
                last = name.SequenceEqual(Name) ? FilterValue.From(value) : last;
            }

            return last;
        }
    }

    /// <summary>A JSON property or, without a name, an element of a JSON array.</summary>
    public sealed record Member(FilterNode Parent, byte[]? Name, int Index = 0) : FilterNode
    {
        public override FilterValue Evaluate(scoped in RecordView record) => Parent.Evaluate(record).Select(Name, Index);
    }

    public sealed record Has(FilterNode Operand) : FilterNode
    {
        public override FilterValue Evaluate(scoped in RecordView record) => FilterValue.From(!Operand.Evaluate(record).IsMissing);
    }

    /// <summary>The length of text in bytes.</summary>
    public sealed record Size(FilterNode Operand) : FilterNode
    {
        public override bool IsCondition => false;

        public override FilterValue Evaluate(scoped in RecordView record) =>
            Operand.Evaluate(record) switch
            {
                { Kind: ValueKind.Text } text => FilterValue.From(text.Bytes.Length),
                var other => other.IsMissing ? other : default,
            };
    }

    public sealed record Not(FilterNode Operand) : FilterNode
    {
        public override FilterValue Evaluate(scoped in RecordView record) =>
            Operand.Evaluate(record) switch
            {
                { Kind: ValueKind.True or ValueKind.False } value => FilterValue.From(!value.IsTrue),
                var other => other.IsMissing ? other : default,
            };
    }

    /// <summary>A conjunction or a disjunction. One operand can decide it even if another is missing.</summary>
    public sealed record Logical(bool IsAnd, FilterNode[] Operands) : FilterNode
    {
        public override byte[]? RequiredKey =>
            IsAnd ? Operands.Select(each => each.RequiredKey).FirstOrDefault(key => key is not null) : null;

        public override FilterValue Evaluate(scoped in RecordView record)
        {
            var result = FilterValue.From(IsAnd);
            foreach (var operand in Operands)
            {
                var value = operand.Evaluate(record);
                if (value.Kind is not (ValueKind.True or ValueKind.False))
                {
                    result = value.IsMissing ? value : default;
                }
                else if (value.IsTrue != IsAnd)
                {
                    return value;
                }
            }

            return result;
        }
    }

    public sealed record Comparison(FilterNode Left, string Operator, FilterNode Right) : FilterNode
    {
        public override byte[]? RequiredKey =>
            (Left, Operator, Right) is (Field('k'), "==", Literal { Kind: ValueKind.Text or ValueKind.Number } key) ? key.Bytes : null;

        public override FilterValue Evaluate(scoped in RecordView record)
        {
            var left = Left.Evaluate(record);
            var right = Right.Evaluate(record);
            return left.IsMissing ? left
                : right.IsMissing ? right
                : (Operator, FilterValue.Compare(left, right)) switch
                {
                    ("==", var order) => FilterValue.From(order == 0),
                    ("!=", var order) => FilterValue.From(order != 0),
                    (_, null) => default,
                    (var name, var order) => FilterValue.From(order == 0 ? name.Length == 2 : order < 0 == (name[0] == '<')),
                };
        }
    }

    /// <summary>One of <c>contains</c>, <c>startsWith</c> and <c>endsWith</c>, identified by its initial.</summary>
    public sealed record TextTest(FilterNode Subject, char Initial, byte[] Text) : FilterNode
    {
        public override FilterValue Evaluate(scoped in RecordView record)
        {
            var subject = Subject.Evaluate(record);
            return subject.IsMissing
                ? subject
                : FilterValue.From(
                    Initial switch
                    {
                        'c' => JsonEscapes.Contains(subject.Bytes, Text),
                        's' => subject.Bytes.StartsWith(Text),
                        _ => subject.Bytes.EndsWith(Text),
                    }
                );
        }
    }

    public sealed record Matches(FilterNode Subject, Regex Pattern) : FilterNode
    {
        public override FilterValue Evaluate(scoped in RecordView record)
        {
            var subject = Subject.Evaluate(record);
            if (subject.IsMissing)
            {
                return subject;
            }

            var characters = ArrayPool<char>.Shared.Rent(subject.Bytes.Length);
            var isMatch = Pattern.IsMatch(characters.AsSpan(0, Encoding.UTF8.GetChars(subject.Bytes, characters)));
            ArrayPool<char>.Shared.Return(characters);
            return FilterValue.From(isMatch);
        }
    }
}
