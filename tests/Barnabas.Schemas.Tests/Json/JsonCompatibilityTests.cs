using static Barnabas.Schemas.Tests.Json.JsonNotation;

namespace Barnabas.Schemas.Tests.Json;

public sealed class JsonCompatibilityTests
{
    [Theory]
    [InlineData("INTEGER", "NUMBER", "TYPE_NARROWED")]
    [InlineData("STRING", "{type:[string,'null']}", "TYPE_NARROWED")]
    [InlineData("false", "true", "TYPE_NARROWED")]
    [InlineData("{const:a}", "{enum:[a,b]}", "ENUM_NARROWED")]
    [InlineData("{enum:[ab,ac]}", "{type:string,pattern:'^a',maxLength:2}", "ENUM_NARROWED")]
    [InlineData("{const:{a:[1]}}", "{type:object,required:[a],properties:{a:{items:INTEGER}}}", "ENUM_NARROWED")]
    [InlineData("{maximum:9007199254740992}", "{maximum:9007199254740993}", "BOUND_NARROWED")]
    [InlineData("{D04,minimum:1,exclusiveMinimum:true}", "{minimum:1}", "BOUND_NARROWED")]
    [InlineData("{minLength:2}", "{minLength:1}", "BOUND_NARROWED")]
    [InlineData("{maxItems:1}", "{maxItems:2}", "BOUND_NARROWED")]
    [InlineData("{minProperties:1}", "{}", "BOUND_NARROWED")]
    [InlineData("{multipleOf:0.3}", "{multipleOf:0.1}", "MULTIPLE_OF_CHANGED")]
    [InlineData("{multipleOf:1e999999999}", "{multipleOf:1024}", "MULTIPLE_OF_CHANGED")]
    [InlineData("{pattern:a}", "{}", "PATTERN_CHANGED")]
    [InlineData("{properties:{a:STRING}}", "{}", "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL.a")]
    [InlineData("{CLOSED}", "{CLOSED,properties:{a:STRING}}", "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL.a")]
    [InlineData("{CLOSED}", "{}", "ADDITIONAL_PROPERTIES_NARROWED")]
    [InlineData("{additionalProperties:INTEGER}", "{additionalProperties:NUMBER}", "TYPE_NARROWED.*")]
    [InlineData("{patternProperties:{a:STRING}}", "{}", "PATTERN_PROPERTY_ADDED")]
    [InlineData(
        "{CLOSED,patternProperties:{'^s':STRING}}",
        "{CLOSED,patternProperties:{'^s':STRING,'^i':INTEGER}}",
        "ADDITIONAL_PROPERTIES_NARROWED"
    )]
    [InlineData("{required:[a],properties:{a:{default:1}}}", "{}", "REQUIRED_PROPERTY_ADDED.a")]
    [InlineData("{propertyNames:{maxLength:1}}", "{propertyNames:{maxLength:2}}", "PROPERTY_NAMES_NARROWED")]
    [InlineData("{dependencies:{a:[b,c]}}", "{D19,dependentRequired:{a:[b]}}", "DEPENDENCY_NARROWED.a")]
    [InlineData("{items:INTEGER}", "{items:NUMBER}", "TYPE_NARROWED[*]")]
    [InlineData("{items:[NULL,NULL]}", "{items:[NULL]}", "ITEM_ADDED_TO_OPEN_CONTENT_MODEL[1]")]
    [InlineData("{items:[NULL],additionalItems:false}", "{items:[NULL]}", "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL[*]")]
    [InlineData("{prefixItems:[INTEGER]}", "{prefixItems:[NUMBER]}", "TYPE_NARROWED[0]")]
    [InlineData("{uniqueItems:true}", "{}", "UNIQUE_ITEMS_ADDED")]
    [InlineData("{D06,contains:INTEGER}", "{contains:NUMBER}", "CONTAINS_NARROWED")]
    [InlineData("{oneOf:[NULL,STRING]}", "{oneOf:[NULL,INTEGER,STRING]}", "UNION_NARROWED")]
    [InlineData("{oneOf:[INTEGER,NUMBER]}", "NUMBER", "ONE_OF_OVERLAP")]
    [InlineData("{allOf:[NUMBER,{minimum:1}]}", "{allOf:[NUMBER]}", "BOUND_NARROWED")]
    [InlineData("{not:{enum:[a,b]}}", "{not:{const:a}}", "NOT_CHANGED")]
    [InlineData("{if:{required:[a]},then:{required:[b,c]}}", "{if:{required:[a]},then:{required:[b]}}", "CONDITION_CHANGED")]
    [InlineData(
        "{D20,allOf:[{}],unevaluatedProperties:false}",
        "{D20,allOf:[{properties:{a:{}}}],unevaluatedProperties:false}",
        "UNEVALUATED_CHANGED"
    )]
    [InlineData("{properties:{n:{$ref:#},a:INTEGER}}", "{properties:{n:{$ref:#},a:NUMBER}}", "TYPE_NARROWED.n.a TYPE_NARROWED.a")]
    [InlineData("{not:{$ref:#/x},x:NUMBER}", "{not:{$ref:#/x},x:INTEGER}", "NOT_CHANGED")]
    [InlineData("{$ref:#/x,x:{},maximum:1}", "{$ref:#/x,x:{},maximum:2}", "BOUND_NARROWED")]
    public void Only_the_wider_schema_reads_the_other(string narrow, string wide, string expected)
    {
        Assert.Equal("", Compare(wide, narrow));
        Assert.Equal(expected, Compare(narrow, wide));
    }

    [Theory]
    [InlineData("{title:a,format:int32,default:1,connect.index:0}", "{title:b,format:int64}")]
    [InlineData("{type:integer,exclusiveMinimum:0,maximum:2.5}", "{type:integer,minimum:1,exclusiveMaximum:3}")]
    [InlineData("{type:boolean}", "{enum:[true,false]}")]
    [InlineData("{const:{a:1.0,b:2}}", "{const:{b:2,a:10e-1}}")]
    [InlineData("{type:[string,'null']}", "{oneOf:[NULL,STRING]}")]
    [InlineData("{patternProperties:{'^s':STRING}}", "{patternProperties:{'^s':STRING},properties:{s1:STRING}}")]
    [InlineData("{patternProperties:{'(?=a)':STRING}}", "{patternProperties:{'(?=a)':STRING},properties:{a:{}}}")]
    [InlineData("{D20,unevaluatedProperties:false}", "{CLOSED}")]
    [InlineData(
        "{D20,$dynamicAnchor:a,items:{$dynamicRef:#a},maxItems:1}",
        "{D19,$recursiveAnchor:true,items:{$recursiveRef:#},maxItems:1}"
    )]
    [InlineData("{$ref:'#/x/a~1~0%20/0',x:{'a/~ ':[STRING]}}", "STRING")]
    [InlineData("{D04,$ref:#a,definitions:{x:{id:#a,type:string}}}", "STRING")]
    [InlineData("{D19,$ref:#a,$defs:{x:{$anchor:a,type:string}}}", "STRING")]
    [InlineData("{$id:'urn:a',$ref:'urn:b#/x',$defs:{b:{$id:'urn:b',x:{$ref:#/y},y:STRING}},y:NULL}", "STRING")]
    public void Equivalent_schemas_read_each_other(string first, string second) =>
        Assert.Equal("", Compare(first, second) + Compare(second, first));

    [Theory]
    [InlineData("{D04,CLOSED,properties:{p:{oneOf:[NULL,{$ref:#/definitions/P}]}},definitions:{P:@}}")]
    [InlineData("{properties:{p:{anyOf:[{$ref:#/$defs/P},NULL],default:null}},$defs:{P:@}}")]
    [InlineData("{properties:{p:{connect.index:0,oneOf:[NULL,@]}}}")]
    public void A_change_in_a_nullable_object_is_reported_at_its_property(string template)
    {
        string Create(string properties) => template.Replace("@", "{type:object,CLOSED,required:[a],properties:{" + properties + "}}");
        Assert.Equal("", Compare(Create("a:NUMBER,b:{$ref:#}"), Create("a:INTEGER")));
        Assert.Equal("TYPE_NARROWED.p.a", Compare(Create("a:STRING"), Create("a:INTEGER")));
    }

    [Theory]
    [InlineData("{CLOSED,type:object,properties:{k:{const:a}@}},{CLOSED,type:object,properties:{k:{const:b}}}", "", ",note:STRING")]
    [InlineData("{type:object,required:[a],properties:{a:@}},{type:object,required:[b]}", "INTEGER", "NUMBER")]
    [InlineData("{type:object,required:[a]},{type:object,required:[b]}@", "", ",{type:object,required:[c]}")]
    [InlineData("{type:array,items:{CLOSED,type:object,properties:{@}}},{type:array,items:STRING}", "", "a:STRING")]
    [InlineData("{CLOSED,type:object,properties:{a:{}@}},{CLOSED,type:object,properties:{a:{},b:{}@}}", "", ",c:STRING")]
    public void Branches_of_oneOf_are_compared_in_pairs(string branches, string narrow, string wide)
    {
        string Create(string part) => $"{{oneOf:[{branches.Replace("@", part)}]}}";
        Assert.Equal("", Compare(Create(wide), Create(narrow)));
        Assert.NotEqual("", Compare(Create(narrow), Create(wide)));
    }

    [Theory]
    [InlineData("anyOf"), InlineData("oneOf")]
    public void Branches_of_a_union_with_many_combinations_are_compared_in_pairs(string keyword)
    {
        string Create(string type) =>
            $"{{type:object,allOf:[{{anyOf:[{Repeat(9, i => $"{{required:[a{i}]}}")}]}}],"
            + $"{keyword}:[{Repeat(9, i => $"{{required:[k],properties:{{k:{{const:{i}}},v:{type}}}}}")}]}}";
        Assert.Equal("", Compare(Create("NUMBER"), Create("INTEGER")));
        Assert.Equal("UNION_NARROWED", Compare(Create("INTEGER"), Create("NUMBER")));
    }

    [Fact]
    public void A_branch_that_invalidates_all_values_of_another_is_incompatible() =>
        Assert.Equal("ONE_OF_OVERLAP", Compare("{oneOf:[INTEGER,STRING,NUMBER]}", "{oneOf:[INTEGER,STRING]}"));

    [Fact]
    public void A_discriminated_union_can_gain_a_branch()
    {
        static string Create(int count) =>
            "{oneOf:[" + Repeat(count, i => "{type:object,required:[k],properties:{k:{const:" + i + "}}}") + "]}";
        Assert.Equal("", Compare(Create(101), Create(100)));
        Assert.Equal("UNION_NARROWED", Compare(Create(100), Create(101)));
    }

    [Fact]
    public void A_proof_from_a_failed_assumption_is_discarded()
    {
        const string Definitions = "x:{properties:{n:{$ref:#/y},v:@}},y:{items:{$ref:#/x}}}";
        var reader = "{properties:{a:{anyOf:[{$ref:#/y},{}]},b:{$ref:#/x}}," + Definitions;
        var writer = "{properties:{a:{$ref:#/y},b:{$ref:#/x}}," + Definitions;
        Assert.Contains("TYPE_NARROWED.b.n[*].v", Compare(reader.Replace("@", "INTEGER"), writer.Replace("@", "NUMBER")));
    }

    [Fact]
    public void An_overridden_dynamic_anchor_allows_only_annotation_changes()
    {
        const string Schema =
            "{D20,title:t1,$ref:b,$defs:{a:{$dynamicAnchor:t,maximum:5},b:{$id:b,$dynamicAnchor:t,items:{$dynamicRef:#t}}}}";
        Assert.Equal("", Compare(Schema.Replace("t1", "t2"), Schema));
        Assert.Equal("DYNAMIC_REFERENCE_CHANGED", Compare(Schema.Replace('5', '4'), Schema));
    }
}
