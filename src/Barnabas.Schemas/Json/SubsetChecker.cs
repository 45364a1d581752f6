namespace Barnabas.Schemas.Json;

/// <summary>Proves that the reader accepts every value of the writer. A null result is a proof. Owned by one comparison.</summary>
/// <param name="budget">The limits of the comparison.</param>
/// <param name="toleratesOverlap">
/// Whether to assume that a value matches only the branch of a oneOf that it was written for, as other registries do.
/// </param>
internal sealed class SubsetChecker(ComparisonBudget budget, bool toleratesOverlap)
{
    public ComparisonBudget Budget => budget;
    public SchemaEquality Equality { get; } = new(budget);
    public PatternMatcher Patterns { get; } = new(budget);
    public VariantSplitter Splitter { get; } = new(budget);
    public ProofCache Cache { get; } = new();
    public ExclusionChecker Exclusion => field ??= new(this);

    /// <summary>Checks the root, a property or an item, whose values match all of the writer's schemas.</summary>
    public Mismatch? CheckChild(Subschema reader, params Subschema[] writers)
    {
        budget.Spend(1 + writers.Length);
        Subschema[] distinct = [.. writers.Where(writer => writer != Subschema.True).Distinct()];
        return IsUnchanged(reader, distinct)
            ? null
            : Cache.GetOrCheck(isExclusion: false, reader, distinct, () => Check(reader, Variant.Any, distinct));
    }

    /// <summary>Checks the values of a variant that also match further schemas.</summary>
    public Mismatch? Check(Subschema reader, Variant writer, Subschema[] further) =>
        IsUnchanged(reader, further)
            ? null
            : Mismatch.Combine(
                Splitter
                    .Split(writer, further)
                    .Select(variant => Check(reader, variant) is { } mismatch && !Exclusion.IsEmpty(variant) ? mismatch : null)
            );

    public Mismatch? Check(Subschema reader, Variant writer)
    {
        using var level = budget.Descend();
        if (IsUnchanged(reader, writer.Parts))
        {
            return null;
        }

        budget.Spend(2);
        return reader.Types.HasFlag(writer.Type)
            ? Mismatch.Combine(CheckAssertions(reader, writer).Concat(CheckApplicators(reader, writer)))
            : new(
                "TYPE_NARROWED",
                $"The writer allows the type {writer.TypeName}, but the reader does not. Allow that type in the reader."
            );
    }

    public bool AllowsValue(Subschema reader, Literal value) => reader.Values?.Contains(new(value.Type, budget.Count(value.Text))) != false;

    private bool IsUnchanged(Subschema reader, Subschema[] writers) =>
        reader == Subschema.True || writers.Any(writer => Equality.AreEqual(reader, writer));

    private IEnumerable<Mismatch?> CheckAssertions(Subschema reader, Variant writer)
    {
        if (reader.Values is not null && (writer.Value is null || !AllowsValue(reader, writer.Value)))
        {
            var value = writer.Value is null ? "other values" : $"the {writer.TypeName} {Mismatch.Quote(writer.Value.Text)}";
            yield return new(
                "ENUM_NARROWED",
                $"The writer allows {value}, which the reader's enum or const lacks. Extend or remove that keyword."
            );
        }

        foreach (var bound in reader.Bounds.Where(bound => bound.Types.HasFlag(writer.Type) && !writer.Implies(bound, budget)))
        {
            yield return new(
                "BOUND_NARROWED",
                $"The writer allows values that violate the reader's {bound.Keyword} of {bound.Value}. Relax or remove that limit."
            );
        }

        yield return writer.Type switch
        {
            JsonTypes.Integer or JsonTypes.Fraction when reader.MultipleOf is { } divisor && !IsMultiple(divisor, writer) => new(
                "MULTIPLE_OF_CHANGED",
                $"The writer allows numbers that violate the reader's multipleOf of {divisor}. Use a divisor of the writer's value."
            ),
            JsonTypes.String when reader.Pattern is { } pattern && !Matches(pattern, writer) => new(
                "PATTERN_CHANGED",
                $"The reader's pattern {Mismatch.Quote(pattern)} may reject strings of the writer. Restore or remove the pattern."
            ),
            JsonTypes.Array => Mismatch.Combine(new ArrayRules(this, reader, writer).Check()),
            JsonTypes.Object => Mismatch.Combine(new ObjectRules(this, reader, writer).Check()),
            _ => null,
        };
    }

    private bool IsMultiple(ExactNumber divisor, Variant writer) =>
        writer.Value?.Number?.IsMultipleOf(divisor, budget)
        ?? (
            writer.Parts.Any(part => part.MultipleOf?.IsMultipleOf(divisor, budget) == true)
            || (writer.Type == JsonTypes.Integer && ExactNumber.Parse("1")!.IsMultipleOf(divisor, budget))
        );

    private bool Matches(string pattern, Variant writer) =>
        writer.Parts.Any(part => part.Pattern == budget.Count(pattern))
        || (writer.Value is { } value && Patterns.Match(pattern, value.Text) == true);

    private IEnumerable<Mismatch?> CheckApplicators(Subschema reader, Variant writer)
    {
        foreach (var member in reader.AllOf)
        {
            yield return Check(member, writer);
        }

        if (reader.AnyOf.Length > 0 && !writer.Parts.Any(part => Equality.AreEqual(reader.AnyOf, part.AnyOf)))
        {
            yield return CheckUnion("anyOf", reader.AnyOf, writer);
        }

        if (reader.OneOf.Length > 0 && !writer.Parts.Any(part => Equality.AreEqual(reader.OneOf, part.OneOf)))
        {
            yield return CheckUnion("oneOf", reader.OneOf, writer);
        }

        if (
            reader.Not is { } negated
            && !Exclusion.Rejects(negated, writer)
            && !writer.Collect(part => part.Not).Any(excluded => Check(excluded, new(writer.Type, [], []), [negated]) is null)
        )
        {
            yield return new("NOT_CHANGED", "The reader's 'not' may exclude values of the writer. Restore or remove that keyword.");
        }

        if (reader.If is { } condition && !SatisfiesConditional(reader, condition, writer))
        {
            yield return new(
                "CONDITION_CHANGED",
                "The reader's conditional may reject values of the writer. Keep 'if' unchanged, and only relax 'then' and 'else'."
            );
        }

        yield return new UnevaluatedRules(this, writer).Check(reader);
    }

    private bool SatisfiesConditional(Subschema reader, Subschema condition, Variant writer)
    {
        var same = writer with { Parts = Array.FindAll(writer.Parts, part => Equality.AreEqual(condition, part.If)) };
        return (
                Check(reader.Then ?? Subschema.True, writer, [condition, .. same.Collect(part => part.Then)]) is null
                || Exclusion.Rejects(condition, writer)
            )
            && (Check(reader.Else ?? Subschema.True, writer, same.Collect(part => part.Else)) is null || Check(condition, writer) is null);
    }

    // Two branches that accept all values leave none valid, which matters unless the writer's own oneOf has excluded them too.
    private bool ToleratesOverlap(List<Mismatch?> results, Variant writer) =>
        toleratesOverlap
        && (writer.Choices is not [] || writer.Type == JsonTypes.Object)
        && (results.Count(result => result is null) == 1 || writer.Exclusions.Any(excluded => Check(excluded, writer) is null));

    // The splitter selects no branch of a union that has too many combinations with other unions.
    private bool AcceptsInPairs(string keyword, Subschema[] branches, Variant writer) =>
        (toleratesOverlap || keyword == "anyOf")
        && writer
            .Parts.Select(part => keyword == "anyOf" ? part.AnyOf : part.OneOf)
            .Where(written => written.Length > 0 && written.Length <= branches.Length && !written.Intersect(writer.Parts).Any())
            .Any(written => written.Zip(branches).All(pair => Check(pair.Second, writer, [pair.First]) is null));

    private Mismatch? CheckUnion(string keyword, Subschema[] branches, Variant writer)
    {
        List<Mismatch?> results = [];
        foreach (var branch in branches.Where(branch => !Exclusion.Rejects(branch, writer)))
        {
            results.Add(Check(branch, writer));
            if (results[^1] is null && keyword == "anyOf")
            {
                return null;
            }
        }

        if (results.Contains(null) ? ToleratesOverlap(results, writer) : AcceptsInPairs(keyword, branches, writer))
        {
            return null;
        }

        if (results.Count == 1)
        {
            return results[0];
        }

        if (results.Contains(null))
        {
            return new(
                "ONE_OF_OVERLAP",
                $"A value of the type {writer.TypeName} from the writer may match several branches of the reader's oneOf. "
                    + "Use anyOf, or require a property with a different const in each branch."
            );
        }

        // The only branch of the same type, as in a nullable reference, gives the more precise reason.
        var similar = Array.FindAll(branches, branch => Splitter.Split(new(writer.Type, [], []), [branch]).Any());
        return similar.Length == 1 && Check(similar[0], writer) is { } reason
            ? reason
            : new(
                "UNION_NARROWED",
                $"No branch of the reader's {keyword} accepts all {writer.TypeName} values of the writer. Add or restore the branch."
            );
    }
}
