using System.Text;
using ActorPhysics.Core.Causal;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Simulation.Causal.Values;

/// <summary>Compares updates and answers with the <see cref="CrdtSpecification"/>. Each check returns what is wrong, or null.</summary>
internal sealed class CrdtJudge
{
    private readonly OrderedDictionary<Dot, ModelUpdate> _updates = [];
    private readonly SortedDictionary<string, List<ModelUpdate>> _byKey = new(StringComparer.Ordinal);

    /// <summary>Records an update, and checks that its replica was right to accept it. Add updates in a causal order.</summary>
    public string? Add(ModelUpdate update)
    {
        string[] names = update.Path.Split('/');
        CrdtSpecification before = Before(update);
        _updates.Add(update.Id, update);
        _byKey.TryAdd(names[0], []);
        _byKey[names[0]].Add(update);
        for (int depth = 1; depth <= names.Length; depth++)
        {
            (string path, string type) = (string.Join('/', names[..depth]), depth < names.Length ? CrdtTypes.Map : update.Type);
            if (type != CrdtTypes.Any && before.TypesAt(path) is var types && !types.Contains(type) && !types.All(other => before.MayLack(path, other)))
            {
                return $"{update} was accepted, although {path} had the type {types[0]}";
            }
        }

        bool isAbsent = update.Operation == CrdtOperation.Remove && !before.ElementsAt(update.Path, CrdtTypes.Set).Contains(update.Argument);
        return isAbsent ? $"{update} was accepted, although no add-wins set had that element" : null;
    }

    public string? CheckReply(CrdtUpdate asked, Dot id, ReadOnlySpan<byte> result)
    {
        ModelUpdate update = _updates[id];
        if (!update.Performs(asked))
        {
            return $"'{asked}' was stored as {update}";
        }

        if (update.Operation != CrdtOperation.Delete)
        {
            return null;
        }

        CrdtSpecification before = Before(update);
        bool existed = result is [1];
        return (existed ? before.TypesAt(update.Path).Length > 0 : MayBeAbsent(before, update.Path)) ? null : $"{update} answered that the value {(existed ? "existed" : "did not exist")}";
    }

    /// <param name="heads">The answer reflects these updates and their ancestors.</param>
    public string? CheckRead(CrdtQuery query, CrdtValue answer, IEnumerable<Dot> heads)
    {
        var seen = new VersionVector(heads.SelectMany(head => _updates[head].Past.Dots));
        return query.IsScan
            ? CheckFields(_byKey.Keys, query, answer, key => (Visible(key, seen), key))
            : Check(Visible(query.Key, seen), string.Join('/', query.Fields.Prepend(query.Key)), query, answer);
    }

    private static bool MayBeAbsent(CrdtSpecification model, string path) => model.TypesAt(path).All(type => model.MayLack(path, type));

    private static string? Check(CrdtSpecification model, string path, CrdtQuery query, CrdtValue answer)
    {
        string[] shown = answer.Exists ? [answer.Type, .. answer.OtherTypes] : [];
        string[] types = [.. model.TypesAt(path).Where(type => shown.Contains(type) || !model.MayLack(path, type)).OrderBy(type => type != query.Type)];
        if (Differ($"the types of {path}", shown, types) is { } wrong)
        {
            return wrong;
        }

        string[] values = [.. answer.Values.Select(value => Encoding.UTF8.GetString(value.Span))];
        return answer.Type switch
        {
            CrdtTypes.Any => null,
            _ when query.Type is not null && query.Type != answer.Type => $"a read of the {query.Type} at {path} returned a {answer.Type}",
            CrdtTypes.Counter or CrdtTypes.GrowOnlyCounter => NoneOf(path, $"{answer.Number}", model.SumsAt(path, answer.Type)),
            CrdtTypes.Flag => Differ(path, [answer.Flag], [model.FlagAt(path)]),
            CrdtTypes.Set or CrdtTypes.GrowOnlySet => CheckElements(path, model.ElementsAt(path, answer.Type), query, answer),
            CrdtTypes.Register or CrdtTypes.MultiValueRegister => Differ(path, values, model.ValuesAt(path, answer.Type)),
            CrdtTypes.Map => CheckFields(model.FieldsAt(path), query, answer, field => (model, $"{path}/{field}")),
            _ => NoneOf(path, answer.Text, model.MarksAt(path)),
        };
    }

    private static string? CheckElements(string path, string[] elements, CrdtQuery query, CrdtValue answer)
    {
        string[] asked = Matching(elements, query);
        return Differ(path, [.. answer.Elements], [.. asked.Take(query.Limit)])
            ?? Differ($"the size of {path}", [answer.Number], [elements.Length])
            ?? Differ($"'has more' of {path}", [answer.HasMore], [asked.Length > query.Limit]);
    }

    /// <summary>The workload's values are far smaller than a page, so only the query's limit ends one.</summary>
    private static string? CheckFields(IEnumerable<string> known, CrdtQuery query, CrdtValue answer, Func<string, (CrdtSpecification Model, string Path)> locate)
    {
        (string Name, (CrdtSpecification Model, string Path) At)[] fields = [.. Matching(known, query).Select(name => (name, locate(name)))];
        var present = Array.FindAll(fields, field => answer.Fields.ContainsKey(field.Name) || !MayBeAbsent(field.At.Model, field.At.Path));
        bool mayHaveMore = answer.Fields.Count == query.Limit
            && fields.Any(field => !answer.Fields.ContainsKey(field.Name) && field.At.Model.TypesAt(field.At.Path).Length > 0);
        return Differ($"the fields of '{query.Key}'", [.. answer.Fields.Keys], [.. present.Take(query.Limit).Select(field => field.Name)])
            ?? Differ($"'has more' of '{query.Key}'", [answer.HasMore], [present.Length > query.Limit || (answer.HasMore && mayHaveMore)])
            ?? present.Take(query.Limit).Select(field => Check(field.At.Model, field.At.Path, new CrdtQuery(field.At.Path), answer[field.Name])).FirstOrDefault(wrong => wrong is not null);
    }

    private static string[] Matching(IEnumerable<string> names, CrdtQuery query) =>
        [.. names.Where(name => name.StartsWith(query.Prefix, StringComparison.Ordinal) && string.CompareOrdinal(name, query.After) > 0).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];

    private static string? Differ<T>(string what, T[] shown, T[] expected) =>
        shown.SequenceEqual(expected) ? null : $"{what}: [{string.Join(", ", shown)}], where the visible updates give [{string.Join(", ", expected)}]";

    private static string? NoneOf(string path, string? shown, SortedSet<long> allowed) =>
        allowed.Any(total => $"{total}" == shown) ? null : $"{path}: {shown}, where the visible updates give {string.Join(" or ", allowed)}";

    private CrdtSpecification Before(ModelUpdate update) => new(_byKey.GetValueOrDefault(update.Path.Split('/')[0], []).FindAll(update.Saw));

    private CrdtSpecification Visible(string key, VersionVector seen) => new(_byKey.GetValueOrDefault(key, []).FindAll(update => seen.Covers(update.Id)));
}
