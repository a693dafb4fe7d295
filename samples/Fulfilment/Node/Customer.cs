namespace ActorPhysics.Samples.Fulfilment;

internal sealed class Customer : Entity<CustomerState>
{
    public void Handle(Register register)
    {
        State.Tenant = Tenant.Current;
        State.Email = register.Email.ToLowerInvariant();
        State.Rename(register.Name);
        this.Record(new Registered(register.Name, State.Email));
    }

    public Profile Handle(GetProfile _) => new(State.Name, State.Email ?? throw new RefusedException("There is no such customer."));

    public void Handle(Forget _) => this.EraseAndKeep(new CustomerState { Tenant = State.Tenant });
}
