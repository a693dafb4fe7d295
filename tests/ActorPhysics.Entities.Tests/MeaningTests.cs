using System.Reflection;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.CodeAnalysis;

namespace ActorPhysics.Entities.Tests;

/// <summary>Which edits outdate an index. Each case is the body of a state's class, in which «before¦after» marks the edit.</summary>
public sealed class MeaningTests
{
    private const string Key = "[Indexed] public string Key { get; set; } = \"\";";
    private const string Callback = "public void OnDeserialized()";
    private const string Unrelated = "«¦public List<int> Added { get; set; } = [1]; public int Sum() => Added.Sum(each => each);»";

    private static readonly Dictionary<string, string> Harmless = new(StringComparer.Ordinal)
    {
        ["cache"] = $"{Unrelated} {Key} [JsonIgnore] public int Size = 1; {Callback} => Size = Key.Length«¦ + 1»;",
        ["normalized"] = $"{Unrelated} {Key} {Callback} {{ Key = Key.Trim(); }}",
        ["lookup"] = $$"""
            {{Unrelated}} [Indexed] public List<string> Tags { get; set; } = []; [JsonIgnore] public HashSet<string> Known = [];
            {{Callback}} { foreach (string tag in Tags) { Known.Add(tag); } }
            """,
        ["default"] = $"{Unrelated} {Key} {Callback} {{ Key ??= \"none\"; }}",
        ["conditions"] = $$"""
            {{Unrelated}} {{Key}} public long Count { get; set; } = «1¦2»; public int? Rank { get; set; }
            {{Callback}}
            {
                if (Key == null || Count == 0) { return; }
                var trimmed = Key.Trim();
                if (!string.IsNullOrEmpty(trimmed) && Count >= 3 && Key is not "x") { Key = $"{trimmed}-{Count}"; }
                else if (Rank != null) { Key = Rank switch { 1 => "a", 2 => "b", 3 => "c", _ => Key?.ToLowerInvariant() ?? "" }; }
            }
            """,
        ["loops"] = $$"""
            {{Unrelated}} {{Key}} public List<string> Tags { get; set; } = [];
            {{Callback}}
            {
                int size = Tags.Sum(tag => tag.Length);
                foreach (string tag in Tags) { if (tag.Length > size) { size++; } }
                for (int i = 0; i < size; i++) { Key = Tags[i]; }
            }
            """,
        ["table that others only read"] = $$"""
            {{Unrelated}} {{Key}} static readonly Dictionary<string, string> Names = new() { ["a"] = "b" };
            {{Callback}} => Key = Names.GetValueOrDefault(Key, Key); public static bool Knows(string name) => Names.ContainsKey(name);
            """,
        ["getter"] = $"{Unrelated} string _text = \"\"; [Indexed] public string Key {{ get {{ return _text.Trim(); }} set {{ _text = value; }} }}",
        ["converter"] = $"{Unrelated} [JsonConverter(typeof(Own))] {Key} {Converter("Trim")}",
        ["setter of an old member"] = $"{Key} public int Count {{ get; set; }} «¦public int Old {{ set => Count = value; }}»",
    };

    private static readonly Dictionary<string, string> Outdating = new(StringComparer.Ordinal)
    {
        ["new assignment"] = $"{Key} {Callback} {{ «¦Key = Key.Trim();» }}",
        ["negated condition"] = $"{Key} {Callback} {{ if (Key.Length «>¦<=» 3) Key = \"\"; }}",
        ["bound"] = $"{Key} {Callback} {{ if (Key.Length «>¦>=» 3) Key = \"\"; }}",
        ["other variable"] = $"{Key} {Callback} {{ string a = Key.Trim(), b = Key.ToUpper(); Key = «a¦b»; }}",
        ["end of a block"] = $"{Key} {Callback} {{ if (Key.Length > 3) {{ Key = Key.Trim(); «}}¦» Key = Key.ToUpper(); «¦}}» }}",
        ["carried value"] = $"{Key} {Callback} {{ string a = \"\"; foreach (char c in Key) {{ Key = a; a = «\"x\"¦\"y\"»; }} }}",
        ["caught type"] = $"{Key} {Callback} {{ try {{ int.Parse(Key); }} catch («Format¦Overflow»Exception) {{ Key = \"\"; }} }}",
        ["overload"] = $"{Key} {Callback} => Key = Convert.ToString(«65¦'A'»);",
        ["static table"] = $"{Key} static readonly int[] Sizes = [1, 2, «3¦4»]; {Callback} => Key = Key[..Sizes[2]];",
        ["initializer"] = $"{Key} [JsonIgnore] public string Initial = «\"a\"¦\"b\"»; {Callback} => Key ??= Initial;",
        ["initializer behind a constructor"] = $$"""
            {{Key}} [JsonIgnore] public string Initial; public string Seed { get; set; } = «"a"¦"b"»;
            public State() => Initial = Seed; {{Callback}} => Key ??= Initial;
            """,
        ["enum of a source"] = $"{Key} public enum Kind {{ «A, B¦B, A» }} public Kind Of {{ get; set; }} {Callback} => Key = Of.ToString(\"D\");",
        ["type of a source"] = $"{Key} public «decimal¦double» Of {{ get; set; }} {Callback} => Key = $\"{{Of}}\";",
        ["converter of a source"] =
            $"{Key} [JsonConverter(typeof(Own))] public string Of {{ get; set; }} {Converter("«Trim¦ToUpper»")} {Callback} => Key = Of;",
        ["nested callback"] = $$"""
            {{Key}} public Part Of { get; set; } {{Callback}} => Key = Of.Name;
            public class Part : IJsonOnDeserialized { public string Name { get; set; } {{Callback}} => Name = Name.«Trim¦ToUpper»(); }
            """,
        ["nested ToString"] = $$"""
            {{Key}} public Part Of { get; set; } {{Callback}} => Key = $"{Of}";
            public class Part { public int Size { get; set; } public override string ToString() => «"a"¦"b"»; }
            """,
        ["implementation"] = $$"""
            {{Key}} public static IRule Rule; {{Callback}} => Rule.Apply(this);
            public interface IRule { void Apply(State state); } class Own : IRule { void IRule.Apply(State state) => state.Key = «"a"¦"b"»; }
            """,
        ["subscriber"] = $$"""
            {{Key}} public System.Collections.ObjectModel.ObservableCollection<int> Items { get; } = []; {{Callback}} => Items.Clear();
            public State() => Items.CollectionChanged += (_, _) => Key = «"a"¦"b"»;
            """,
        ["collection"] = $"[Indexed] public List<string> Tags {{ get; set; }} = []; {Callback} {{ «¦Tags.Remove(\"old\");» }}",
        ["reflection"] = $"{Key} {Callback} {{ «¦GetType().GetProperty(\"Key\").SetValue(this, \"\");» }}",
        ["factory"] = $$"""
            [JsonConverter(typeof(Factory))] {{Key}} {{Converter("«Trim¦ToUpper»")}}
            public class Factory : JsonConverterFactory
            {
                public override bool CanConvert(Type type) => true;
                public override JsonConverter CreateConverter(Type t, JsonSerializerOptions o) => (Own)Activator.CreateInstance(typeof(Own));
            }
            """,
        ["static abstract member"] = $$"""
            {{Key}} {{Callback}} => Key = Of<Own>(); static string Of<T>() where T : IRule => T.Text();
            public interface IRule { static abstract string Text(); } struct Own : IRule { public static string Text() => «"a"¦"b"»; }
            """,
        ["constraint of .NET"] = $$"""
            {{Key}} {{Callback}} => Key = Of<Own>(); static string Of<T>() where T : ICloneable, new() => (string)new T().Clone();
            class Own : ICloneable { public object Clone() => «"a"¦"b"»; }
            """,
        ["new of a type parameter"] = $$"""
            {{Key}} {{Callback}} => Key = New<Own>().Text; static T New<T>() where T : new() => new T();
            class Own { public string Text = «"a"¦"b"»; }
            """,
        ["attribute of an enum"] = $$"""
            {{Key}} public enum Kind { [System.ComponentModel.Description(«"a"¦"b"»)] A }
            {{Callback}} => Key = ((System.ComponentModel.DescriptionAttribute)typeof(Kind).GetField("A").GetCustomAttributes(false)[0]).Description;
            """,
        ["serialized type"] = $$"""
            {{Key}} {{Callback}} => Key = JsonSerializer.Serialize(new Outer());
            class Outer { public Inner Of { get; } = new(); } class Inner { «¦[JsonPropertyName("x")]» public int Size { get; set; } }
            """,
        ["discriminator"] = $$"""
            {{Key}} public Part Of { get; set; } {{Callback}} => Key = Of.Text();
            [JsonDerivedType(typeof(One), «"a"¦"b"»), JsonDerivedType(typeof(Two), «"b"¦"a"»)]
            public abstract class Part { public abstract string Text(); }
            public class One : Part { public override string Text() => "1"; } public class Two : Part { public override string Text() => "2"; }
            """,
        ["argument of an attribute"] = $$"""
            [Cut(«3¦4»)] {{Key}} {{Converter("Trim")}}
            class Cut(int size) : JsonConverterAttribute { public override JsonConverter CreateConverter(Type type) => new Own { Size = size }; }
            """,
    };

    private static readonly KeyValuePair<string, string>[] Cases = [.. Harmless, .. Outdating];
    private static readonly Assembly Debug = Compile(OptimizationLevel.Debug);
    private static readonly Assembly Release = Compile(OptimizationLevel.Release);

    public static TheoryData<string> HarmlessEdits => [.. Harmless.Keys];

    public static TheoryData<string> OutdatingEdits => [.. Outdating.Keys];

    [Theory]
    [MemberData(nameof(HarmlessEdits))]
    public void An_unrelated_edit_and_another_configuration_outdate_nothing(string name)
    {
        StampRow stored = StampOf(TypeOf(Debug, "Before", name));

        Assert.True(TypeOf(Debug, "After", name).Schema.Meanings.All(stored.Fits), "the edit");
        Assert.True(TypeOf(Release, "After", name).Schema.Meanings.All(stored.Fits), "the configuration");
    }

    [Theory]
    [MemberData(nameof(OutdatingEdits))]
    public void An_edit_that_may_change_the_value_outdates_its_index(string name) => Assert.All(
        [Debug, Release], build => Assert.False(StampOf(TypeOf(build, "Before", name)).Fits(TypeOf(build, "After", name).Indexes[0].Meaning)));

    [Theory]
    [InlineData("static readonly Dictionary<string, string> Names = [];", "Names.Add(name, name)")]
    [InlineData("static Dictionary<string, string> Names;", "Names = new() { [name] = name }")]
    public void Every_build_outdates_an_index_whose_table_other_code_fills(string table, string filling)
    {
        string body = $$"""
            {{Key}} {{table}} {{Callback}} => Key = Names[Key];
            public static void Register(string name) => {{filling}};
            public static void Start() => Register(«"a"¦"b"»);
            """;

        Assert.False(StampOf(Build(isAfter: false)).Fits(Build(isAfter: true).Indexes[0].Meaning));

        EntityType Build(bool isAfter)
        {
            Assembly build = Generated.StateCase.Compile([SourceOf(body, number: 0, isAfter)], OptimizationLevel.Release);
            return new EntityType(types: null!, "state", build.GetExportedTypes()[0]);
        }
    }

    /// <summary>The stamps are those that release 0.4.0 wrote for these classes.</summary>
    [Theory]
    [InlineData("setter of an old member", "E62E0BB3", true)]
    [InlineData("cache", "02C92E74", true)]
    [InlineData("loops", "D6640577", true)]
    [InlineData("converter", "7F4CA8CC", true)]
    [InlineData("enum of a source", "40CDEAD9", false)]
    public void Stamps_of_the_earlier_release_are_written_and_are_trusted_if_they_say_enough(string name, string stamp, bool isTrusted)
    {
        EntityType type = TypeOf(Release, "Before", name);

        Assert.Contains(stamp, Convert.ToHexString(StampOf(type).Stamp.Span), StringComparison.Ordinal);
        Assert.Equal(isTrusted, Trusts(type, new StampRow { Stamp = ByteString.CopyFrom(Convert.FromHexString(stamp)) }));
    }

    [Fact]
    public void A_state_of_the_earlier_release_that_may_hold_nan_is_swept_and_its_rows_serve()
    {
        var type = new EntityType(types: null!, "state", typeof(Scored));
        var stamp = new StampRow { Stamp = ByteString.CopyFrom(Meanings.StampOf(type.OrderedIndexes[0].Members[0].Meaning.Hashes[0])) };

        Assert.False(type.Schema.Meanings.All(stamp.Fits));
        Assert.True(type.OrderedIndexes[0].Trusts(stamp));
        Assert.True(type.Schema.Meanings.All(StampOf(type).Fits));
    }

    [Fact]
    public void A_meaning_that_was_written_for_the_earlier_release_hides_no_edit() =>
        Assert.False(Trusts(TypeOf(Release, "After", "factory"), StampOf(TypeOf(Release, "Before", "factory"))));

    private static bool Trusts(EntityType type, StampRow stamp) => type.Indexes[0].Trusts(stamp);

    private static string Converter(string method) => $$"""
        public class Own : JsonConverter<string>
        {
            public int Size;
            public override string Read(ref Utf8JsonReader r, Type t, JsonSerializerOptions o)
            {
                // The stamp of 0.4.0 is that of this IL, which compilers made of [Size..] then.
                string text = r.GetString().{{method}}();
                int size = Size;
                return text.Substring(size, text.Length - size);
            }
            public override void Write(Utf8JsonWriter w, string value, JsonSerializerOptions o) { w.WriteStringValue(value); }
        }
        """;

    private static StampRow StampOf(EntityType type) =>
        new() { Stamp = ByteString.CopyFrom(StateStamp.Of(type.WithStamp(ByteString.CopyFromUtf8("{}")).Span)) };

    private static EntityType TypeOf(Assembly build, string version, string name) =>
        new(types: null!, "state", build.GetType($"{version}{Array.FindIndex(Cases, each => each.Key == name)}.State", throwOnError: true));

    private static string SourceOf(string body, int number, bool isAfter) => $$"""
        using System; using System.Collections.Generic; using System.Linq;
        using System.Text.Json; using System.Text.Json.Serialization; using ActorPhysics.Entities;
        namespace {{(isAfter ? "After" : "Before")}}{{number}};
        public class State {{(body.Contains(Callback, StringComparison.Ordinal) ? ": IJsonOnDeserialized" : "")}}
        {
            {{string.Concat(body.Split('«', '»').Select(part => part.Split('¦')[isAfter ? ^1 : 0]))}}
        }
        """;

    private static Assembly Compile(OptimizationLevel level) => Generated.StateCase.Compile(
        Cases.SelectMany((each, i) => new[] { SourceOf(each.Value, i, isAfter: false), SourceOf(each.Value, i, isAfter: true) }), level);

    [OrderedIndex(nameof(Score))]
    public sealed class Scored
    {
        public double? Score { get; set; }
    }
}
