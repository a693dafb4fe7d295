namespace ActorPhysics.Samples.Fulfilment.Demo;

internal static class StateLists
{
    /// <summary>All states of a type by id, read without any index.</summary>
    public static async Task<Dictionary<string, TState>> ListAllAsync<TState>(this EntityClient entities, string type, CancellationToken cancellation)
        where TState : class, new()
    {
        List<KeyValuePair<string, TState>> all = [];
        string? next = null;
        do
        {
            EntityPage<TState> page = await entities.WithoutReadFilters().States<TState>(type)
                .ListAsync(page: next, cancellation: cancellation);
            all.AddRange(page.Items);
            next = page.Next;
        }
        while (next is not null);
        return new Dictionary<string, TState>(all);
    }
}
