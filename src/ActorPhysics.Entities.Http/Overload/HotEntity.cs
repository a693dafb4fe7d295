using System.Text;
using ActorPhysics.Entities.Overload;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Entities.Http.Overload;

/// <summary>
/// Recognizes the requests for one entity before their endpoint runs. A wrong answer only puts a request into another queue of its route.
/// </summary>
internal sealed class HotEntity
{
    private readonly (string Name, string Value)[] _parameters;
    private readonly byte[] _quotedId;

    /// <param name="example">A request that has called the entity.</param>
    public HotEntity(string id, HttpRequest example, AdmissionGate gate)
    {
        Id = id;
        Gate = gate;
        _quotedId = Encoding.UTF8.GetBytes($"\"{id}\"");
        (string Name, string Value)[] parts =
        [
            .. from name in example.RouteValues.Keys.Union(example.Query.Keys, StringComparer.OrdinalIgnoreCase)
               let value = ValueOf(example, name)
               where value.Length > 0 && id.Contains(value, StringComparison.Ordinal)
               select (name, value),
        ];
        _parameters = Array.FindAll(parts, part => part.Value == id) is [var whole, ..] ? [whole] : parts;
    }

    public string Id { get; }

    public AdmissionGate Gate { get; }

    /// <summary>The timestamp at which a request last had to wait for it.</summary>
    public long CrowdedAt { get; set; }

    public bool IsNamedByUrl => _parameters.Length > 0;

    public bool IsIn(HttpRequest request) => Array.TrueForAll(_parameters, each => ValueOf(request, each.Name) == each.Value);

    public bool IsIn(ReadOnlySpan<byte> json) => json.IndexOf(_quotedId) >= 0;

    private static string ValueOf(HttpRequest request, string name) => request.RouteValues[name] as string ?? request.Query[name].ToString();
}
