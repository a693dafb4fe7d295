namespace ActorPhysics.Samples.Fulfilment;

internal static class CustomerRoutes
{
    public static void MapCustomers(this IEndpointRouteBuilder routes, EntityClient entities)
    {
        EntityRef Customer(string number) => entities.Get(EntityTypes.Customer, Tenant.IdOf(number));

        routes.MapPost("/customers/{number}", (string number, Register register, HttpContext http) => Customer(number).AskAsync(register, http));
        routes.MapGet("/customers/{number}", (string number, HttpContext http) => Customer(number).AskAsync(new GetProfile(), http));
        routes.MapDelete("/customers/{number}", (string number, HttpContext http) => Customer(number).AskAsync(new Forget(), http));
    }
}
